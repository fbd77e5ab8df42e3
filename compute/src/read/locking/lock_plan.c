/* lock_plan.c: which lock a statement takes on the rows of a table, and when. */
#include "postgres.h"

#include "optimizer/inherit.h"
#include "optimizer/optimizer.h"
#include "optimizer/prep.h"
#include "parser/parsetree.h"

#include "read/calls.h"
#include "read/expressions/risk.h"
#include "read/indexes/index_use.h"
#include "read/locking/lock_plan.h"
#include "read/locking/lock_text.h"
#include "read/snapshot_rows.h"
#include "read/system_column.h"
#include "table/table_shape.h"

static Oid
table_of(PlannerInfo *root, const RelOptInfo *rel)
{
	return planner_rt_fetch(rel->relid, root)->relid;
}

/* A change has no mark, and gets one here. */
static PlanRowMark
mark_of(PlannerInfo *root, const RelOptInfo *rel)
{
	const PlanRowMark *mark = get_plan_rowmark(root->rowMarks, rel->relid);

	if (mark != NULL && mark->strength != LCS_NONE)
		return *mark;
	return (PlanRowMark){.strength =
							 root->parse->commandType == CMD_DELETE ? LCS_FORUPDATE : LCS_FORNOKEYUPDATE,
						 .waitPolicy = LockWaitBlock};
}

const char *
kluster_scan_lock_clause(PlannerInfo *root, RelOptInfo *rel)
{
	PlanRowMark mark = mark_of(root, rel);

	return kluster_is_locked(root, rel->relids) && !kluster_locks_later(root, rel)
			   ? kluster_lock_clause(mark.strength, mark.waitPolicy)
			   : NULL;
}

static bool
changes_meanwhile(const PlannerInfo *root)
{
	return root->parse->hasModifyingCTE || kluster_calls_volatile(root);
}

static void
pull_column(int column, Bitmapset **columns)
{
	*columns = bms_add_member(*columns, column - FirstLowInvalidHeapAttributeNumber);
}

void
kluster_pull_lock_columns(PlannerInfo *root, const KlusterSelect *select, Bitmapset **columns)
{
	RelOptInfo *rel = select->from;
	const Bitmapset *keys = kluster_key_columns(table_of(root, rel));

	pull_varattnos((Node *) select->where, rel->relid, columns);
	for (int key = -1; (key = bms_next_member(keys, key)) >= 0;)
		pull_column(key, columns);
	pull_column(SelfItemPointerAttributeNumber, columns);
	pull_column(KLUSTER_BIRTH_ATTRIBUTE, columns);
	pull_column(KLUSTER_VERSION_ATTRIBUTE, columns);
	/* Then only the values tell whether the row has changed: all changes of a transaction have the same version. */
	if (!kluster_rel(rel)->table->has_stamps || kluster_plans_cursor || changes_meanwhile(root))
		pull_column(InvalidAttrNumber, columns);
}

bool
kluster_is_by_unique_key(RelOptInfo *rel, const KlusterRoute *route)
{
	const KlusterUse *use = route == NULL || route->uses == NIL ? NULL : linitial(route->uses);
	ListCell *cell;

	if (kluster_rel(rel)->is_one_row)
		return true;
	if (use == NULL || !use->is_one_row || !use->is_native || !use->index->info.immediate ||
		use->index->info.indpred != NIL)
		return false;
	foreach(cell, use->keys)
		if (((const KlusterKey *) lfirst(cell))->form != KLUSTER_KEY_SENT)
			return false;
	return true;
}

static bool
assigns_key(PlannerInfo *root, RelOptInfo *rel)
{
	const Bitmapset *assigned =
		root->parse->commandType == CMD_UPDATE ? get_rel_all_updated_cols(root, rel) : NULL;
	const Bitmapset *keys = assigned == NULL ? NULL : kluster_protected_columns(table_of(root, rel));

	for (int key = -1; (key = bms_next_member(keys, key)) >= 0;)
		if (bms_is_member(key - FirstLowInvalidHeapAttributeNumber, assigned))
			return true;
	return false;
}

bool
kluster_has_waiting_mark(const List *marks)
{
	const ListCell *cell;

	foreach(cell, marks)
		if (lfirst_node(PlanRowMark, cell)->strength != LCS_NONE &&
			lfirst_node(PlanRowMark, cell)->waitPolicy == LockWaitBlock)
			return true;
	return false;
}

static bool
may_wait(const PlannerInfo *query)
{
	bool may = query->parse->commandType != CMD_SELECT || kluster_has_waiting_mark(query->rowMarks);

	for (int i = 1; !may && i < query->simple_rel_array_size; i++)
	{
		const RelOptInfo *source = query->simple_rel_array[i];

		may = source != NULL && source->subroot != NULL && may_wait(source->subroot);
	}
	return may;
}

bool
kluster_has_waiting_subquery(const PlannerInfo *root)
{
	const ListCell *cell;

	foreach(cell, root->glob->subroots)
		if (may_wait(lfirst(cell)))
			return true;
	return false;
}

/* The lock for a change of a key depends on the new values. A MERGE may have no action for the row. */
static bool
needs_its_row(PlannerInfo *root, RelOptInfo *rel)
{
	return root->parent_root == NULL && root->parse->commandType != CMD_MERGE &&
		   bms_membership(root->all_baserels) == BMS_SINGLETON && root->parse->limitOffset == NULL &&
		   !kluster_plans_cursor && !assigns_key(root, rel) && !kluster_has_waiting_subquery(root);
}

/* A MERGE can ask for an order only in its source. */
static bool
is_sorted(const Query *query)
{
	const ListCell *cell;

	foreach(cell, query->commandType == CMD_MERGE ? query->rtable : NIL)
	{
		const Query *source = lfirst_node(RangeTblEntry, cell)->subquery;

		if (source != NULL && source->sortClause != NIL)
			return true;
	}
	return query->sortClause != NIL;
}

static int
flags_of(PlannerInfo *root, const KlusterSelect *select, const KlusterRoute *route, const List *local)
{
	RelOptInfo *rel = select->from;
	int flags = bms_is_member(rel->relid, root->all_result_relids) ? KLUSTER_LOCKS_FOR_CHANGE : 0;

	if (root->parse->commandType == CMD_MERGE)
		flags |= KLUSTER_LOCKS_FOR_MERGE;
	if (changes_meanwhile(root))
		flags |= KLUSTER_LOCKS_IN_TURN;
	if (kluster_plans_cursor)
		flags |= KLUSTER_LOCKS_FOR_CURSOR;
	if (is_sorted(root->parse))
		flags |= KLUSTER_LOCKS_IN_ORDER;
	if (list_length(root->parse->rowMarks) > 1)
		flags |= KLUSTER_LOCKS_WITH_OTHERS;
	if (kluster_rel(rel)->table->row_column != NULL && kluster_names_ctid(root, rel->relid))
		flags |= KLUSTER_LOCKS_NAMED_CTID;
	if (local != NIL || !kluster_is_by_unique_key(rel, route) || !kluster_is_managed(table_of(root, rel)))
		return flags;
	if (kluster_rel(rel)->is_one_row)
		flags |= KLUSTER_LOCKS_BY_PRIMARY_KEY;
	if (kluster_rel(rel)->is_one_row &&
		list_length(select->where) == bms_num_members(kluster_key_columns(table_of(root, rel))))
		flags |= KLUSTER_LOCKS_BY_KEY_ALONE;
	return flags | KLUSTER_LOCKS_BY_UNIQUE_KEY |
		   ((flags & KLUSTER_LOCKS_IN_TURN) == 0 && needs_its_row(root, rel) ? KLUSTER_LOCKS_AT_ONCE : 0);
}

List *
kluster_plan_candidates(PlannerInfo *root, const KlusterSelect *select, const KlusterRoute *route,
						const List *local)
{
	PlanRowMark mark = mark_of(root, select->from);
	KlusterText fields;
	KlusterDeparse deparse = {.root = root, .own = select->from->relids, .out = &fields};
	StringInfoData alias;

	kluster_text_init(&fields);
	kluster_deparse_targets(&deparse, select->targets);
	initStringInfo(&alias);
	kluster_append_alias(&alias, select->from->relid);
	return list_make5(makeString(fields.sql.data), makeString(alias.data), makeInteger(mark.strength),
					  makeInteger(mark.waitPolicy), makeInteger(flags_of(root, select, route, local)));
}

RowMarkType
kluster_row_mark_type(RangeTblEntry *entry, LockClauseStrength strength)
{
	/* Its scan locks the rows, so a copy stays the newest version. */
	if (!kluster_has_row_keys(entry->relid))
		return ROW_MARK_COPY;
	switch (strength)
	{
		case LCS_NONE:
			break;
		case LCS_FORKEYSHARE:
			return ROW_MARK_KEYSHARE;
		case LCS_FORSHARE:
			return ROW_MARK_SHARE;
		case LCS_FORNOKEYUPDATE:
			return ROW_MARK_NOKEYEXCLUSIVE;
		case LCS_FORUPDATE:
			return ROW_MARK_EXCLUSIVE;
	}
	return ROW_MARK_COPY;
}
