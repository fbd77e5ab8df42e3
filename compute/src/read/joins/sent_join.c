/*
 * sent_join.c: estimates the nested loops of a shard.
 */
#include "postgres.h"

#include "access/table.h"
#include "parser/parsetree.h"

#include "base/compat.h"
#include "base/quote.h"
#include "read/deparse.h"
#include "read/indexes/route.h"
#include "read/joins/sent_join.h"

/* The search of an index, in rows of a scan. */
#define PROBE_WORK 8

/* The conditions of a partition name the partitioned table of the other side. */
static Relids
sources_in(const RelOptInfo *outer)
{
	return outer == NULL ? NULL : bms_union(outer->relids, outer->top_parent_relids);
}

List *
kluster_native_indexes(PlannerInfo *root, RelOptInfo *rel, const RelOptInfo *outer, const KlusterUnit *unit)
{
	const KlusterRel *info = kluster_rel(rel);
	Relation table;
	Oid primary;

	if (info->table == NULL)
		return list_union_oid(kluster_native_indexes(root, info->best_outer, NULL, unit),
							  kluster_native_indexes(root, info->best_inner, info->best_outer, unit));
	rel = kluster_stored_rel(rel, unit);
	if (!kluster_rel(rel)->is_one_row)
		return kluster_route_indexes(kluster_native_route(rel, sources_in(outer)));
	table = table_open(planner_rt_fetch(rel->relid, root)->relid, NoLock);
	primary = kluster_primary_key_index(table);
	table_close(table, NoLock);
	return OidIsValid(primary) ? list_make1_oid(primary) : NIL;
}

/* An entry of another index than the primary key leads to a search of that key. */
static double
work_of_row(RelOptInfo *table, const RelOptInfo *outer)
{
	const List *uses = kluster_native_route(table, sources_in(outer))->uses;
	const KlusterIndex *index = uses == NIL ? NULL : ((const KlusterUse *) linitial(uses))->index;

	return index == NULL || index->is_primary ? 1 : PROBE_WORK;
}

double
kluster_probing_work(PlannerInfo *root, RelOptInfo *outer, RelOptInfo *inner, JoinType type)
{
	const KlusterRel *info = kluster_rel(inner);
	double rows;

	if (info->table == NULL)
		return -1;
	inner = kluster_stored_rel(inner, NULL);
	rows = kluster_native_rows(root, inner, sources_in(outer));
	if (rows > 1 && rows >= kluster_rel(inner)->scanned)
		return -1;
	if ((type == JOIN_SEMI || type == JOIN_ANTI) && info->remote == NIL)
		return outer->rows * (PROBE_WORK + 1);
	return outer->rows * (PROBE_WORK + rows * work_of_row(inner, outer));
}

static bool
gives_whole_order(const PlannerInfo *root, const KlusterRoute *route)
{
	return !kluster_route_searches(route) && !kluster_has_ranges(route) && !route->order->has_runs &&
		   list_length(route->order->pathkeys) == list_length(root->query_pathkeys);
}

static double
share_of_work(const KlusterRoute *route)
{
	return kluster_route_share(route) * (route->order->index->is_primary ? 1 : KLUSTER_INDEX_FACTOR);
}

/* The best way to read a table in the order of the query; NULL if it has none. */
static const KlusterRoute *
leading_route(PlannerInfo *root, RelOptInfo *table)
{
	const KlusterRoute *best = NULL;
	ListCell *cell;

	foreach(cell, kluster_has_native_order(table) ? kluster_ordered_routes(root, table) : NIL)
		if (gives_whole_order(root, lfirst(cell)) &&
			(best == NULL || share_of_work(lfirst(cell)) < share_of_work(best)))
			best = lfirst(cell);
	return best;
}

KlusterLeader *
kluster_leader_of(PlannerInfo *root, RelOptInfo *rel)
{
	const KlusterRel *info = kluster_rel(rel);
	const KlusterRoute *route;
	KlusterLeader *leader;
	RelOptInfo *stored;

	if (info->table == NULL)
		return info->leader;
	stored = kluster_stored_rel(rel, NULL);
	route = leading_route(root, stored);
	if (route == NULL)
		return NULL;
	leader = palloc(sizeof(KlusterLeader));
	*leader = (KlusterLeader){rel, stored->tuples * share_of_work(route) * kluster_units_of(info), NIL};
	return leader;
}

/* A partition can lack the index that the typical one has. */
char *
kluster_leader_hint(PlannerInfo *root, const KlusterLeader *leader, const KlusterUnit *unit)
{
	const KlusterRoute *route = leading_route(root, kluster_stored_rel(leader->table, unit));
	const char *name = route != NULL && route->is_forced ? route->order->index->name : NULL;
	StringInfoData alias;

	initStringInfo(&alias);
	kluster_append_alias(&alias, leader->table->relid);
	if (name == NULL || strstr(name, "*/") != NULL)
		return psprintf("JOIN_PREFIX(%s)", alias.data);
	return psprintf("JOIN_PREFIX(%s) INDEX(%s %s)", alias.data, alias.data, kluster_identifier(name));
}

List *
kluster_leader_indexes(PlannerInfo *root, const KlusterLeader *leader, const KlusterUnit *unit)
{
	const KlusterRoute *route = leading_route(root, kluster_stored_rel(leader->table, unit));
	List *indexes = route == NULL ? NIL : kluster_route_indexes(route);
	ListCell *cell;

	foreach(cell, leader->lookups)
		indexes = list_union_oid(indexes, kluster_native_indexes(root, linitial(lfirst(cell)),
																 lsecond(lfirst(cell)), unit));
	return indexes;
}
