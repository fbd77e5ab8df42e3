/*
 * ddl_matview.c: materialized views in entries of the log (see ddl_matview.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/resowner.h"

#include "base/caught.h"
#include "definitions/statements/ddl_matview.h"

/* Can the next attempt succeed with the same rows? Then the entry fails, and is repeated. */
static bool
is_transient(int code)
{
	switch (ERRCODE_TO_CATEGORY(code))
	{
		case ERRCODE_CONNECTION_EXCEPTION:
		case ERRCODE_TRANSACTION_ROLLBACK:
		case ERRCODE_INSUFFICIENT_RESOURCES:
		case ERRCODE_OPERATOR_INTERVENTION:
		case ERRCODE_SYSTEM_ERROR:
			return true;
		default:
			return code == ERRCODE_LOCK_NOT_AVAILABLE;
	}
}

static bool
succeeds(Node *statement, const RangeVar *view, KlusterExecute execute)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	uint32 held = InterruptHoldoffCount;
	volatile bool done = false;

	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		execute(copyObject(statement));
		ReleaseCurrentSubTransaction();
		done = true;
	}
	PG_CATCH();
	{
		ErrorData *error;

		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		kluster_dismiss_error(held);
		RollbackAndReleaseCurrentSubTransaction();
		CurrentResourceOwner = owner;
		if (is_transient(error->sqlerrcode))
			ReThrowError(error);
		ereport(WARNING, (errmsg("materialized view \"%s\" fails on this compute node: %s", view->relname,
								 error->message)));
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	CommandCounterIncrement();
	return done;
}

static Node *
refresh(RangeVar *view, bool with_data)
{
	RefreshMatViewStmt *statement = makeNode(RefreshMatViewStmt);

	statement->relation = view;
	statement->skipData = !with_data;
	return (Node *) statement;
}

static void
empty(RangeVar *view, KlusterExecute execute)
{
	execute(refresh(view, false));
	CommandCounterIncrement();
}

static void
create(CreateTableAsStmt *statement, KlusterExecute execute)
{
	RangeVar *view = copyObject(statement->into->rel);
	Oid schema = RangeVarGetCreationNamespace(view);
	bool is_filled = !statement->into->skipData && !OidIsValid(get_relname_relid(view->relname, schema));

	statement->into->skipData = true;
	execute((Node *) statement);
	CommandCounterIncrement();
	view->schemaname = get_namespace_name(schema);
	if (is_filled)
		(void) succeeds(refresh(view, true), view, execute);
}

/*
 * It needs a temporary table, which the restricted operation of an entry forbids. REFRESH restricts the functions of the view
 * itself.
 */
static bool
succeeds_concurrently(RefreshMatViewStmt *statement, KlusterExecute execute)
{
	Oid user;
	int context;
	bool done;

	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(user, SECURITY_LOCAL_USERID_CHANGE);
	done = succeeds((Node *) statement, statement->relation, execute);
	SetUserIdAndSecContext(user, context);
	return done;
}

static void
refill(RefreshMatViewStmt *statement, KlusterExecute execute)
{
	RangeVar *view = statement->relation;

	if (statement->concurrent && succeeds_concurrently(statement, execute))
		return;
	if (statement->skipData || !succeeds(refresh(view, true), view, execute))
		empty(view, execute);
}

static void
create_index(IndexStmt *statement, KlusterExecute execute)
{
	RangeVar *view = copyObject(statement->relation);

	/* An entry is applied in one transaction. */
	statement->concurrent = false;
	if (succeeds((Node *) statement, view, execute))
		return;
	empty(view, execute);
	execute((Node *) statement);
	CommandCounterIncrement();
	(void) succeeds(refresh(view, true), view, execute);
}

bool
kluster_apply_to_materialized_view(Node *statement, KlusterExecute execute)
{
	if (IsA(statement, CreateTableAsStmt) &&
		castNode(CreateTableAsStmt, statement)->objtype == OBJECT_MATVIEW)
		create(castNode(CreateTableAsStmt, statement), execute);
	else if (IsA(statement, RefreshMatViewStmt))
		refill(castNode(RefreshMatViewStmt, statement), execute);
	else if (IsA(statement, IndexStmt) &&
			 get_rel_relkind(RangeVarGetRelid(castNode(IndexStmt, statement)->relation, NoLock, true)) ==
				 RELKIND_MATVIEW)
		create_index(castNode(IndexStmt, statement), execute);
	else
		return false;
	return true;
}
