/*
 * ddl_matview.c: materialized views in entries of the log (see ddl_matview.h).
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/resowner.h"

#include "base/caught.h"
#include "definitions/indexes/reindex.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_failure.h"
#include "definitions/statements/ddl_matview.h"
#include "definitions/views/view_load.h"
#include "definitions/views/view_rows.h"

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
		/* The stored rows may not fit the types of a snapshot any more. The log has both in their order. */
		if (kluster_is_passing_error(error->sqlerrcode) || kluster_loads_snapshot())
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

static RefreshMatViewStmt *
refresh(RangeVar *view, bool with_data)
{
	RefreshMatViewStmt *statement = makeNode(RefreshMatViewStmt);

	statement->relation = view;
	statement->skipData = !with_data;
	return statement;
}

static void
empty(RangeVar *view, KlusterExecute execute)
{
	execute((Node *) refresh(view, false));
	CommandCounterIncrement();
}

static Oid
relid_of(const RangeVar *view)
{
	return RangeVarGetRelid(view, NoLock, false);
}

/* Executes REFRESH with the view's content, if it has one. A content that is gone changes nothing. */
static bool
fills(RefreshMatViewStmt *statement, KlusterExecute execute)
{
	Oid view = relid_of(statement->relation);
	int64 content = kluster_view_content(view);
	volatile bool done = false;

	if (content != 0 && !kluster_has_view_content(content))
	{
		kluster_store_missed_content(view, content);
		return true;
	}
	kluster_load_view_next(view, content);
	PG_TRY();
	{
		done = succeeds((Node *) statement, statement->relation, execute);
	}
	PG_FINALLY();
	{
		kluster_load_view_next(view, 0);
	}
	PG_END_TRY();
	/* The database that had it may just have been dropped. */
	if (content != 0 && !done)
		kluster_store_missed_content(view, content);
	return done;
}

void
kluster_fill_if_missed(Oid view, KlusterExecute execute)
{
	RangeVar *name = makeRangeVar(get_namespace_name(get_rel_namespace(view)), get_rel_name(view), -1);

	if (kluster_missed_content(view) != kluster_view_content(view))
		return;
	kluster_store_missed_content(view, 0);
	if (!fills(refresh(name, true), execute))
		empty(name, execute);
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
	if (!is_filled)
		return;
	kluster_follow_view_content(relid_of(view));
	(void) fills(refresh(view, true), execute);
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
	done = fills(statement, execute);
	SetUserIdAndSecContext(user, context);
	return done;
}

static bool
is_populated(Oid view)
{
	Relation relation = table_open(view, AccessShareLock);
	bool populated = RelationIsPopulated(relation);

	table_close(relation, AccessShareLock);
	return populated;
}

static void
refill(RefreshMatViewStmt *statement, KlusterExecute execute)
{
	RangeVar *view = statement->relation;

	kluster_follow_view_content(relid_of(view));
	/* It is not populated if its former content was gone. */
	if (statement->concurrent && is_populated(relid_of(view)) && succeeds_concurrently(statement, execute))
		return;
	if (statement->skipData || !fills(refresh(view, true), execute))
		empty(view, execute);
}

static void
build_index(Node *statement, RangeVar *view, KlusterExecute execute)
{
	if (succeeds(statement, view, execute))
		return;
	empty(view, execute);
	execute(statement);
	CommandCounterIncrement();
	(void) fills(refresh(view, true), execute);
}

static void
create_index(IndexStmt *statement, KlusterExecute execute)
{
	/* An entry is applied in one transaction. */
	statement->concurrent = false;
	build_index((Node *) statement, copyObject(statement->relation), execute);
}

void
kluster_fill_materialized_view(Node *statement, KlusterExecute execute, KlusterLogEntry *entry)
{
	bool is_new = IsA(statement, CreateTableAsStmt);
	RangeVar *view = copyObject(is_new ? castNode(CreateTableAsStmt, statement)->into->rel
									   : castNode(RefreshMatViewStmt, statement)->relation);
	bool is_skipped = false;

	if (is_new)
	{
		view->schemaname = get_namespace_name(RangeVarGetCreationNamespace(view));
		is_skipped = OidIsValid(RangeVarGetRelid(view, NoLock, true));
	}
	execute(statement);
	CommandCounterIncrement();
	if (!is_skipped)
		kluster_keep_view_rows(relid_of(view), entry);
}

static void
do_at_once(bool *concurrent, bool is_top_level, const char *command)
{
	if (*concurrent)
		PreventInTransactionBlock(is_top_level, command);
	*concurrent = false;
}

/* PostgreSQL refuses several indexes, CASCADE and partitioned indexes, but only as long as it sees CONCURRENTLY. */
static bool
can_drop_concurrently(const DropStmt *statement)
{
	return statement->concurrent && list_length(statement->objects) == 1 &&
		   statement->behavior == DROP_RESTRICT &&
		   get_rel_relkind(RangeVarGetRelid(makeRangeVarFromNameList(linitial(statement->objects)), NoLock,
											true)) != RELKIND_PARTITIONED_INDEX;
}

void
kluster_index_at_once(Node *statement, bool is_top_level)
{
	if (IsA(statement, IndexStmt))
		do_at_once(&castNode(IndexStmt, statement)->concurrent, is_top_level, "CREATE INDEX CONCURRENTLY");
	else if (IsA(statement, DropStmt) && can_drop_concurrently(castNode(DropStmt, statement)))
		do_at_once(&castNode(DropStmt, statement)->concurrent, is_top_level, "DROP INDEX CONCURRENTLY");
}

bool
kluster_apply_to_materialized_view(Node *statement, KlusterExecute execute)
{
	Oid reindexed = kluster_reindexed_table(statement);

	if (IsA(statement, CreateTableAsStmt) &&
		castNode(CreateTableAsStmt, statement)->objtype == OBJECT_MATVIEW)
		create(castNode(CreateTableAsStmt, statement), execute);
	else if (IsA(statement, RefreshMatViewStmt))
		refill(castNode(RefreshMatViewStmt, statement), execute);
	else if (IsA(statement, IndexStmt) &&
			 get_rel_relkind(RangeVarGetRelid(castNode(IndexStmt, statement)->relation, NoLock, true)) ==
				 RELKIND_MATVIEW)
		create_index(castNode(IndexStmt, statement), execute);
	else if (get_rel_relkind(reindexed) == RELKIND_MATVIEW)
		build_index(statement,
					makeRangeVar(get_namespace_name(get_rel_namespace(reindexed)), get_rel_name(reindexed),
								 -1),
					execute);
	else
		return false;
	return true;
}
