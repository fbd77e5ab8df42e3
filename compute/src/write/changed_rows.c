/*
 * changed_rows.c: a statement changes a row only once, also if several of its WITH queries reach the row.
 */
#include "postgres.h"

#include "lib/ilist.h"
#include "parser/parsetree.h"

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

static int
count_changes(const Query *query, Oid relid)
{
	bool changes = query->commandType == CMD_UPDATE || query->commandType == CMD_DELETE ||
				   (query->onConflict != NULL && query->onConflict->action == ONCONFLICT_UPDATE);

	return changes && rt_fetch(query->resultRelation, query->rtable)->relid == relid ? 1 : 0;
}

/* Only the outermost query can have WITH queries that change rows. */
bool
kluster_shares_table(PlannerInfo *root)
{
	Oid relid = planner_rt_fetch(root->parse->resultRelation, root)->relid;
	int parts;
	ListCell *cell;

	while (root->parent_root != NULL)
		root = root->parent_root;
	parts = count_changes(root->parse, relid);
	foreach(cell, root->parse->cteList)
		parts += count_changes(castNode(Query, lfirst_node(CommonTableExpr, cell)->ctequery), relid);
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
