/*
 * changed_rows.c: a statement changes a row only once, also if several of its WITH queries reach the row.
 */
#include "postgres.h"

#include "catalog/pg_inherits.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "parser/parsetree.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "read/row_digest.h"
#include "write/changed_rows.h"

typedef struct ChangedRows
{
	dlist_node link;
	EState *estate;
	Oid relid;
	HTAB *digests;
	MemoryContextCallback forget;
} ChangedRows;

/* Of all running statements. */
static dlist_head tables = DLIST_STATIC_INIT(tables);

/* The table of the query, and those that inherit from it. The planner locks them later. */
static List *
tables_of(const Query *query)
{
	return find_all_inheritors(rt_fetch(query->resultRelation, query->rtable)->relid, NoLock, NULL);
}

static bool
changes_one_of(const Query *query, List *relids)
{
	ListCell *cell;
	bool changes = query->commandType != CMD_SELECT;

	foreach(cell, changes ? tables_of(query) : NIL)
		if (list_member_oid(relids, lfirst_oid(cell)))
			return true;
	return false;
}

/* Only the outermost query can have WITH queries that change rows. */
bool
kluster_shares_table(PlannerInfo *root)
{
	const Query *own = root->parse;
	List *relids;
	int parts;
	ListCell *cell;

	while (root->parent_root != NULL)
		root = root->parent_root;
	if (!root->parse->hasModifyingCTE)
		return false;
	relids = tables_of(own);
	parts = changes_one_of(root->parse, relids);
	foreach(cell, root->parse->cteList)
		parts += changes_one_of(castNode(Query, lfirst_node(CommonTableExpr, cell)->ctequery), relids);
	return parts > 1;
}

static void
forget(void *argument)
{
	dlist_delete(&((ChangedRows *) argument)->link);
}

HTAB *
kluster_changed_rows(EState *estate, Oid relid)
{
	MemoryContext caller;
	ChangedRows *rows;
	dlist_iter at;

	dlist_foreach(at, &tables)
	{
		rows = dlist_container(ChangedRows, link, at.cur);
		if (rows->estate == estate && rows->relid == relid)
			return rows->digests;
	}
	caller = MemoryContextSwitchTo(estate->es_query_cxt);
	rows = palloc0(sizeof(ChangedRows));
	*rows = (ChangedRows){.estate = estate,
						  .relid = relid,
						  .digests = kluster_make_digests(),
						  .forget = {forget, rows}};
	dlist_push_tail(&tables, &rows->link);
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &rows->forget);
	MemoryContextSwitchTo(caller);
	return rows->digests;
}

void
kluster_begin_stored_rows(KlusterModify *modify)
{
	const PlannedStmt *statement = modify->estate->es_plannedstmt;

	if (modify->changed != NULL || modify->upsert != NULL ||
		(statement != NULL && statement->hasModifyingCTE))
		modify->stored_key = kluster_key_identity(modify->relation);
}

static bool
look_up(KlusterModify *modify, TupleTableSlot *row, bool (*use)(HTAB *digests, const char *text, int length))
{
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));
	StringInfoData condition;

	initStringInfo(&condition);
	appendStringInfoString(&condition, " WHERE ");
	kluster_append_key(&condition, modify->stored_key, row);
	MemoryContextSwitchTo(caller);
	return use(kluster_changed_rows(modify->estate, RelationGetRelid(modify->relation)), condition.data,
			   condition.len);
}

void
kluster_note_stored(KlusterModify *modify, TupleTableSlot *row)
{
	if (modify->stored_key != NULL)
		(void) look_up(modify, row, kluster_note);
}

bool
kluster_was_stored(KlusterModify *modify, TupleTableSlot *row)
{
	return modify->stored_key != NULL && look_up(modify, row, kluster_is_noted);
}
