/*
 * plan_scan.c: converts a path to the plan of a scan.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "optimizer/planmain.h"
#include "optimizer/prep.h"
#include "optimizer/restrictinfo.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "read/aggregate_result.h"
#include "read/deparse.h"
#include "read/indexes/ctid_range.h"
#include "read/indexes/index_only.h"
#include "read/indexes/portion_plan.h"
#include "read/indexes/route_text.h"
#include "read/joins/join_order.h"
#include "read/joins/key_column.h"
#include "read/joins/sent_join.h"
#include "read/locking/lock_plan.h"
#include "read/relation.h"
#include "read/shippable.h"
#include "read/system_column.h"

static bool
has_whole_row(void *expressions, Index table)
{
	Bitmapset *used = NULL;

	pull_varattnos(expressions, table, &used);
	return bms_is_member(0 - FirstLowInvalidHeapAttributeNumber, used);
}

/*
 * Is the whole row only the copy with which PostgreSQL repeats a join, after a locked row of another table has changed? That needs no other
 * columns than the first time.
 */
static bool
is_only_copied(PlannerInfo *root, RelOptInfo *rel)
{
	const PlanRowMark *mark = get_plan_rowmark(root->rowMarks, rel->relid);
	const RelOptInfo *named;
	int uses = 0;
	const ListCell *cell;

	if (mark == NULL || mark->strength != LCS_NONE || root->parse->commandType == CMD_MERGE ||
		root->placeholder_list != NIL || kluster_rel(rel)->is_in_union)
		return false;
	named = find_base_rel(root, (int) mark->prti);
	foreach(cell, root->processed_tlist)
		uses += has_whole_row(lfirst(cell), mark->prti);
	return uses == 1 && bms_equal(named->attr_needed[0 - named->min_attr], bms_make_singleton(0)) &&
		   !has_whole_row(root->parse->returningList, mark->prti);
}

/* The columns of a table that the statement needs, as expressions. */
static List *
needed_columns(PlannerInfo *root, const KlusterSelect *select, List *local, bool locks_later)
{
	RelOptInfo *rel = select->from;
	Bitmapset *used = NULL;
	List *columns = NIL;
	Relation relation = table_open(planner_rt_fetch(rel->relid, root)->relid, NoLock);
	TupleDesc description = RelationGetDescr(relation);
	bool whole_row;

	pull_varattnos((Node *) rel->reltarget->exprs, rel->relid, &used);
	if (is_only_copied(root, rel))
	{
		used = bms_del_member(used, 0 - FirstLowInvalidHeapAttributeNumber);
		pull_varattnos((Node *) select->where, rel->relid, &used);
	}
	pull_varattnos((Node *) local, rel->relid, &used);
	if (locks_later)
		kluster_pull_lock_columns(root, select, &used);
	whole_row = bms_is_member(0 - FirstLowInvalidHeapAttributeNumber, used);
	for (int i = 0; i < description->natts; i++)
	{
		Form_pg_attribute attribute = TupleDescAttr(description, i);

		if (!attribute->attisdropped &&
			(whole_row || bms_is_member(attribute->attnum - FirstLowInvalidHeapAttributeNumber, used)))
			columns = lappend(columns, makeVar(rel->relid, attribute->attnum, attribute->atttypid,
											   attribute->atttypmod, attribute->attcollation, 0));
	}
	table_close(relation, NoLock);
	if (bms_is_member(SelfItemPointerAttributeNumber - FirstLowInvalidHeapAttributeNumber, used) &&
		kluster_rel(rel)->table->row_column != NULL &&
		(locks_later || get_plan_rowmark(root->rowMarks, rel->relid) == NULL ||
		 kluster_names_ctid(root, rel->relid)))
		columns =
			lappend(columns, makeVar(rel->relid, SelfItemPointerAttributeNumber, TIDOID, -1, InvalidOid, 0));
	for (AttrNumber stamp = KLUSTER_BIRTH_ATTRIBUTE;
		 stamp <= KLUSTER_VERSION_ATTRIBUTE && kluster_rel(rel)->table->has_stamps; stamp++)
		if (bms_is_member(stamp - FirstLowInvalidHeapAttributeNumber, used))
			columns = lappend(columns, makeVar(rel->relid, stamp, INT8OID, -1, InvalidOid, 0));
	return columns;
}

/* The columns of a join that are needed above it or by local conditions. */
static List *
join_targets(const PathTarget *target, List *local)
{
	List *targets = add_to_flat_tlist(NIL, pull_var_clause((Node *) target->exprs, PVC_RECURSE_PLACEHOLDERS));

	return add_to_flat_tlist(targets, pull_var_clause((Node *) local, PVC_RECURSE_PLACEHOLDERS));
}

/*
 * Are the rows used in the order of the scan, and only until the query has enough? Without a limit, portions would find the changes
 * that are made between them.
 */
static bool
is_read_in_order(PlannerInfo *root, RelOptInfo *rel, ForeignPath *path, const KlusterRoute *route)
{
	return bms_equal(rel->top_parent_relids != NULL ? rel->top_parent_relids : rel->relids,
					 root->all_baserels) &&
		   (pathkeys_contained_in(root->query_pathkeys, path->path.pathkeys) ||
			route->reading == KLUSTER_READ_AS_NEEDED) &&
		   (root->parse->limitCount != NULL || route->reading == KLUSTER_READ_AS_NEEDED) &&
		   !kluster_is_by_unique_key(rel, route);
}

/* Divides the conditions of a table's scan. They may contain values of other tables. */
static void
split_clauses(PlannerInfo *root, RelOptInfo *rel, List *clauses, List **remote, List **local)
{
	ListCell *cell;

	foreach(cell, clauses)
	{
		RestrictInfo *clause = lfirst_node(RestrictInfo, cell);

		if (clause->pseudoconstant)
			continue;
		if (kluster_checks_at_shard(root, rel, clause))
			*remote = lappend(*remote, clause->clause);
		else
			*local = lappend(*local, clause->clause);
	}
}

static List *
target_expressions(List *targets)
{
	List *expressions = NIL;
	ListCell *cell;

	foreach(cell, targets)
		expressions = lappend(expressions, lfirst_node(TargetEntry, cell)->expr);
	return expressions;
}

/* Maps the result fields to the columns of the table, or to consecutive numbers. */
static List *
attributes_of(List *expressions, bool of_table)
{
	List *attributes = NIL;
	ListCell *cell;

	foreach(cell, expressions)
		attributes = lappend_int(attributes, of_table ? lfirst_node(Var, cell)->varattno
													  : foreach_current_index(cell) + 1);
	return attributes;
}

static List *
kinds_of(List *expressions)
{
	List *kinds = NIL;
	ListCell *cell;

	foreach(cell, expressions)
		kinds = lappend_int(kinds, kluster_result_kind(lfirst(cell)));
	return kinds;
}

/* Those that the planner expects the shard to use. `route`: NULL for groups and joins. */
static List *
indexes_of(PlannerInfo *root, const KlusterSelect *select, const KlusterRoute *route, const KlusterUnit *unit)
{
	if (select->limit != NULL && select->limit->leader != NULL)
		return kluster_leader_indexes(root, select->limit->leader, unit);
	if (route != NULL && !kluster_rel(select->from)->is_one_row)
		return kluster_route_indexes(route);
	return kluster_native_indexes(root, select->from, NULL, unit);
}

/*
 * The planner's order is the best one for all rows of the join. It need not be for the first ones, or for those that have the keys of
 * another join (joins/key_filter.h).
 */
static bool
needs_all_rows(PlannerInfo *root, const KlusterRel *info, const KlusterSelect *select)
{
	bool is_whole_query =
		root->parent_root == NULL && bms_is_subset(root->all_baserels, select->from->relids);

	if (info->is_grouped)
		return is_whole_query || select->groups == NIL;
	return is_whole_query && (select->pathkeys != NIL || root->tuple_fraction <= 0 || root->parse->hasAggs);
}

static void
choose_hint(PlannerInfo *root, const KlusterRel *info, const KlusterUnit *unit, KlusterSelect *select)
{
	if (select->limit != NULL && select->limit->leader != NULL)
	{
		select->hint = kluster_leader_hint(root, select->limit->leader, unit);
		select->ordered = select->limit->leader->table;
	}
	else if (info->table == NULL && needs_all_rows(root, info, select))
	{
		select->hint = kluster_join_order_hint(root, select->from);
		select->has_join_order = select->hint != NULL;
	}
}

ForeignScan *
kluster_get_plan(PlannerInfo *root, RelOptInfo *owner, Oid relation, ForeignPath *path, List *targets,
				 List *clauses, Plan *outer)
{
	const KlusterUnit *unit = kluster_rel(owner)->unit;
	RelOptInfo *rel = unit != NULL ? kluster_rel(owner)->whole : owner;
	KlusterRel *info = kluster_rel(rel);
	bool of_table = info->table != NULL;
	KlusterText text;
	KlusterDeparse deparse = {.root = root, .own = info->own, .out = &text, .unit = unit};
	KlusterSelect select = {
		.from = info->below != NULL ? info->below : rel,
		.groups = info->groups,
		.having = info->having,
		.pathkeys = info->order != NIL ? info->order : path->path.pathkeys,
		.ordered = info->below != NULL && !info->is_grouped ? info->below : rel,
		.limit = path->fdw_private == NIL ? NULL : linitial(path->fdw_private),
	};
	List *local = NIL;
	List *rechecked = NIL;
	List *scan_targets = NIL;
	List *candidates = NIL;
	const KlusterRoute *route = list_length(path->fdw_private) > 1 ? lsecond(path->fdw_private) : NULL;
	List *portions = NIL;
	List *for_portions = NIL;
	List *private;
	bool is_lookup = false;

	if (of_table)
	{
		bool locks_later;

		/*
		 * For a scan below a limit on the shard, the planner passes no conditions, so they are taken from the
		 * table.
		 */
		split_clauses(root, rel, clauses, &select.where, &local);
		select.locking = kluster_scan_lock_clause(root, rel);
		locks_later = kluster_locks_later(root, rel);
		select.targets = needed_columns(root, &select, local, locks_later);
		portions =
			kluster_plan_portions(root, &select, route,
								  locks_later && is_read_in_order(root, rel, path, route), &for_portions);
		if (locks_later)
			candidates = kluster_plan_candidates(root, &select, route, local);
		is_lookup = select.locking == NULL && !locks_later && portions == NIL && select.limit == NULL &&
					kluster_is_lookup(rel, relation, clauses);
		rechecked = info->subqueries == NIL ? select.where : NIL;
		select.where = list_concat_copy(select.where, kluster_row_number_bounds(root, rel, local));
	}
	else if (info->below != NULL)
	{
		select.where = extract_actual_clauses(kluster_rel(info->below)->remote, false);
		local = kluster_cheapest_first(root, info->local);
		scan_targets = info->targets;
	}
	else
	{
		select.where = extract_actual_clauses(info->remote, false);
		local = kluster_cheapest_first(root, extract_actual_clauses(info->local, false));
		scan_targets = join_targets(unit != NULL ? path->path.pathtarget : rel->reltarget, local);
	}
	kluster_rel(owner)->has_effects = contain_volatile_functions((Node *) local) ||
									  contain_volatile_functions((Node *) root->processed_tlist);
	choose_hint(root, info, unit, &select);
	if (!of_table)
		select.targets = target_expressions(scan_targets);
	kluster_text_init(&text);
	if (route == NULL)
		kluster_deparse_select(&deparse, &select);
	else if (!of_table || portions != NIL || !kluster_deparse_index_only(&deparse, &select, route, &local))
		kluster_deparse_route(&deparse, &select, route);
	private =
		list_make5(kluster_text_node(&text), attributes_of(select.targets, of_table),
				   kinds_of(select.targets), makeInteger((int) (unit != NULL ? unit->shard : info->shard)),
				   makeInteger(select.locking != NULL));
	private = lappend(private, candidates);
	private = lappend(private, makeInteger(is_lookup));
	private = lappend(private, portions);
	private = lappend(private, indexes_of(root, &select, route, unit));
	private = lappend(private, makeInteger(route != NULL && kluster_route_searches(route)));
	private = lappend(private, text.subquery_tables);
	private = lappend(private, kluster_plan_key_columns(&deparse, &select, &path->path, lsecond(private)));
	private = lappend(private, makeInteger(text.may_fail));
	private = lappend(private, makeInteger(of_table && kluster_is_by_unique_key(rel, route) &&
										   kluster_has_table_key(root, rel)));
	return make_foreignscan(targets, local, of_table ? rel->relid : 0,
							list_concat(text.expressions, for_portions), private, scan_targets, rechecked,
							outer);
}
