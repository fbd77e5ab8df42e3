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
kluster_native_indexes(PlannerInfo *root, RelOptInfo *rel, const RelOptInfo *outer)
{
	Relation table;
	Oid primary;

	if (kluster_rel(rel)->table == NULL)
		return kluster_rel(rel)->join_indexes;
	if (!kluster_rel(rel)->is_one_row)
		return kluster_route_indexes(kluster_native_route(rel, sources_in(outer)));
	table = table_open(planner_rt_fetch(rel->relid, root)->relid, NoLock);
	primary = kluster_primary_key_index(table);
	table_close(table, NoLock);
	return OidIsValid(primary) ? list_make1_oid(primary) : NIL;
}

double
kluster_probing_work(PlannerInfo *root, RelOptInfo *outer, RelOptInfo *inner, JoinType type)
{
	const KlusterRel *info = kluster_rel(inner);
	double rows;

	if (info->table == NULL)
		return -1;
	rows = kluster_native_rows(root, inner, sources_in(outer));
	if (rows > 1 && rows >= info->scanned)
		return -1;
	if ((type == JOIN_SEMI || type == JOIN_ANTI) && info->remote == NIL)
		rows = 1;
	return outer->rows * (PROBE_WORK + rows);
}

static bool
gives_whole_order(const PlannerInfo *root, const KlusterRoute *route)
{
	return !kluster_route_searches(route) && !kluster_has_ranges(route) && !route->order->has_runs &&
		   list_length(route->order->pathkeys) == list_length(root->query_pathkeys);
}

KlusterLeader *
kluster_leader_of(PlannerInfo *root, RelOptInfo *rel)
{
	KlusterLeader *best = NULL;
	ListCell *cell;

	if (kluster_rel(rel)->table == NULL)
		return kluster_rel(rel)->leader;
	foreach(cell, kluster_has_native_order(rel) ? kluster_ordered_routes(root, rel) : NIL)
	{
		const KlusterRoute *route = lfirst(cell);
		const KlusterIndex *index = route->order->index;
		double work =
			rel->tuples * kluster_route_share(route) * (index->is_primary ? 1 : KLUSTER_INDEX_FACTOR);

		if (!gives_whole_order(root, route) || (best != NULL && best->work <= work))
			continue;
		best = palloc(sizeof(KlusterLeader));
		*best =
			(KlusterLeader){rel, route->is_forced ? index->name : NULL, work, kluster_route_indexes(route)};
	}
	return best;
}

char *
kluster_leader_hint(const KlusterLeader *leader)
{
	StringInfoData alias;
	StringInfoData index;

	initStringInfo(&alias);
	kluster_append_alias(&alias, leader->table->relid);
	if (leader->index == NULL || strstr(leader->index, "*/") != NULL)
		return psprintf("JOIN_PREFIX(%s)", alias.data);
	initStringInfo(&index);
	kluster_append_identifier(&index, leader->index);
	return psprintf("JOIN_PREFIX(%s) INDEX(%s %s)", alias.data, alias.data, index.data);
}
