/*
 * write_gate.c: the state of the gate, and the statements that must pass it (see write_gate.h).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "commands/extension.h"
#include "foreign/foreign.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "tcop/utility.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "base/ddl_settings.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/write_gate/write_gate.h"
#include "table/table_shape.h"
#include "topology/closure.h"

#define SCHEMA "kluster"
#define VIEW "write_gate"

#define WRITER_LOCK RowExclusiveLock

/* It lets queries read the view. */
#define CHANGE_LOCK ExclusiveLock

/* A gate that refuses one of these also refuses the later ones. */
typedef enum Change
{
	CHANGES_NOTHING,
	CHANGES_ROWS,
	CHANGES_DEFINITIONS
} Change;

typedef struct Gate
{
	Oid schema;
	Oid view;		/* InvalidOid: the database has an earlier version of the extension, or none */
	Change refused; /* CHANGES_NOTHING: it is open */
} Gate;

static Gate gate;
static bool is_known = false;

/* The most that has passed in this transaction. */
static Change passed = CHANGES_NOTHING;

static void
forget_gate(Datum argument, int cache, uint32 hash)
{
	is_known = false;
}

/* NULL if it is not set. */
static const char *
option(const char *name)
{
	ForeignServer *server = GetForeignServerByName(KLUSTER_SERVER, true);
	ListCell *cell;

	foreach(cell, server == NULL ? NIL : server->options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, name) == 0)
			return defGetString(lfirst(cell));
	return NULL;
}

static const Gate *
current_gate(void)
{
	static bool is_registered = false;
	const char *refuses;

	if (likely(is_known && OidIsValid(gate.view)))
		return &gate;
	if (!is_registered)
		CacheRegisterSyscacheCallback(FOREIGNSERVEROID, forget_gate, (Datum) 0);
	is_registered = true;
	/* Reading the catalogs can bring a newer state, and can fail. */
	do
	{
		gate.view = InvalidOid;
		is_known = true;
		refuses = option("refuses");
		gate.refused = refuses == NULL							   ? CHANGES_NOTHING
					   : strcmp(refuses, KLUSTER_REFUSES_DDL) == 0 ? CHANGES_DEFINITIONS
																   : CHANGES_ROWS;
		gate.schema = get_namespace_oid(SCHEMA, true);
		gate.view = get_relname_relid(VIEW, gate.schema);
	} while (!is_known);
	return &gate;
}

static bool
has_pass(void)
{
	const char *pass = *kluster_write_pass == '\0' ? NULL : option("pass");

	return pass != NULL && strcmp(pass, kluster_write_pass) == 0;
}

/* A session with the pass of an earlier state must not go on writing. */
static void
check(Change change, const char *command)
{
	Change refused = current_gate()->refused;
	const char *reason;
	const char *hint;

	if (likely(refused == CHANGES_NOTHING) || (*kluster_write_pass == '\0' ? change < refused : has_pass()))
		return;
	reason = option("reason");
	hint = option("hint");
	ereport(ERROR, (errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
					errmsg("cannot execute %s in database \"%s\": %s", command,
						   get_database_name(MyDatabaseId), reason == NULL ? "it refuses changes" : reason),
					*kluster_write_pass == '\0' ? 0 : errdetail("kluster.write_pass is not the present one."),
					hint == NULL ? 0 : errhint("%s", hint)));
}

/* What the manager does on one compute node alone is not concerned. */
static void
require_open(const char *command)
{
	if (!kluster_replaying() && !creating_extension && !kluster_local_ddl)
		kluster_require_open(command);
}

static void
pass_gate(Change change, const char *command)
{
	require_open(command);
	if (kluster_replaying() || creating_extension || !OidIsValid(current_gate()->view))
		return;
	/* A session with the pass goes on while the state is being changed. */
	if (!has_pass())
		LockRelationOid(gate.view, WRITER_LOCK);
	check(change, command);
	passed = Max(passed, change);
}

/* The statements that a view leads to come here themselves. */
static bool
is_guarded(Oid relid)
{
	Oid own_schema = current_gate()->schema;
	HeapTuple row = SearchSysCache1(RELOID, ObjectIdGetDatum(relid));
	Form_pg_class relation;
	bool guarded;

	if (!HeapTupleIsValid(row))
		return false;
	relation = (Form_pg_class) GETSTRUCT(row);
	guarded = relation->relpersistence != RELPERSISTENCE_TEMP && relation->relkind != RELKIND_VIEW &&
			  relation->relnamespace != PG_CATALOG_NAMESPACE && relation->relnamespace != own_schema;
	ReleaseSysCache(row);
	return guarded;
}

void
kluster_gate_write(const char *command)
{
	pass_gate(CHANGES_ROWS, command);
}

void
kluster_gate_rows(Oid relid, const char *command)
{
	if (is_guarded(relid))
		pass_gate(CHANGES_ROWS, command);
}

/* A query that locks rows counts too. If it waited at the gate only later, it would keep a writer from ending. */
void
kluster_gate_query(const PlannedStmt *planned)
{
	ListCell *cell;

	if (planned->commandType == CMD_SELECT && !planned->hasModifyingCTE && planned->rowMarks == NIL)
		return;
	foreach(cell, planned->rtable)
	{
		const RangeTblEntry *entry = lfirst_node(RangeTblEntry, cell);

		if (entry->rtekind == RTE_RELATION && entry->rellockmode > AccessShareLock &&
			is_guarded(entry->relid))
		{
			pass_gate(CHANGES_ROWS, CreateCommandName(unconstify(Node *, (const Node *) planned)));
			return;
		}
	}
}

void
kluster_gate_utility(Node *statement)
{
	ListCell *cell;

	if (IsA(statement, CopyStmt) && castNode(CopyStmt, statement)->is_from)
		kluster_gate_rows(RangeVarGetRelid(castNode(CopyStmt, statement)->relation, NoLock, true),
						  "COPY FROM");
	else if (IsA(statement, TruncateStmt) && !XactReadOnly)
		foreach(cell, castNode(TruncateStmt, statement)->relations)
			kluster_gate_rows(RangeVarGetRelid(lfirst_node(RangeVar, cell), NoLock, true), "TRUNCATE");
}

static bool
is_shared_type(ObjectType type)
{
	return type == OBJECT_ROLE || type == OBJECT_DATABASE;
}

/* The tables that the extension creates when a write needs them. */
static bool
provides_own_table(Node *statement)
{
	const char *owner = IsA(statement, CreateStmt) ? castNode(CreateStmt, statement)->relation->schemaname
						: IsA(statement, CreateSeqStmt)
							? castNode(CreateSeqStmt, statement)->sequence->schemaname
						: IsA(statement, AlterExtensionContentsStmt)
							? castNode(AlterExtensionContentsStmt, statement)->extname
							: NULL;

	return owner != NULL && strcmp(owner, SCHEMA) == 0;
}

static Change
change_of(Node *statement)
{
	const char *command = CreateCommandName(statement);

	if (strstr(command, " ROLE") != NULL || strstr(command, " DATABASE") != NULL ||
		(IsA(statement, GrantStmt) && is_shared_type(castNode(GrantStmt, statement)->objtype)) ||
		(IsA(statement, CommentStmt) && is_shared_type(castNode(CommentStmt, statement)->objtype)))
		return CHANGES_NOTHING;
	if (IsA(statement, AlterSeqStmt))
	{
		List *options = castNode(AlterSeqStmt, statement)->options;

		if (list_length(options) == 1 && strcmp(linitial_node(DefElem, options)->defname, "restart") == 0)
			return CHANGES_ROWS;
	}
	return IsA(statement, RefreshMatViewStmt) || provides_own_table(statement) ? CHANGES_ROWS
																			   : CHANGES_DEFINITIONS;
}

void
kluster_gate_definition(Node *statement)
{
	Change change = change_of(statement);

	if (change != CHANGES_NOTHING)
		pass_gate(change, CreateCommandName(statement));
	else
		require_open(CreateCommandName(statement));
}

static bool
holds(LOCKMODE mode)
{
	LOCKTAG tag;

	SET_LOCKTAG_RELATION(tag, MyDatabaseId, current_gate()->view);
	return kluster_holds_tag(&tag, mode);
}

/* Without the lock, what has passed was rolled back to a savepoint. Who changes the state has caught up before. */
void
kluster_gate_commit(void)
{
	if (passed == CHANGES_NOTHING)
		return;
	AcceptInvalidationMessages();
	if (current_gate()->refused != CHANGES_NOTHING && (holds(WRITER_LOCK) || *kluster_write_pass != '\0') &&
		!holds(CHANGE_LOCK))
		check(passed, "COMMIT");
}

void
kluster_leave_write_gate(void)
{
	passed = CHANGES_NOTHING;
}

KlusterLock *
kluster_write_gate_lock(bool stops_writers)
{
	KlusterLock *lock = palloc0(sizeof(KlusterLock));

	lock->mode = stops_writers ? CHANGE_LOCK : ShareUpdateExclusiveLock;
	lock->schema = pstrdup(SCHEMA);
	lock->name = pstrdup(VIEW);
	lock->key = current_gate()->view;
	return lock;
}

bool
kluster_has_no_writers(void)
{
	return current_gate()->refused == CHANGES_ROWS || holds(CHANGE_LOCK);
}
