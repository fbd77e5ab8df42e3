/*
 * route.c: chooses among the uses of indexes.
 */
#include "postgres.h"

#include "optimizer/appendinfo.h"

#include "base/compat.h"
#include "read/indexes/route.h"
#include "read/relation.h"

/* Of a table: an index is the better way to so few rows, also if they are several times as many. */
#define SMALL_SHARE 0.05

static bool
is_better(const KlusterUse *use, const KlusterUse *other)
{
	if (other == NULL || use->scanned != other->scanned)
		return other == NULL || use->scanned < other->scanned;
	return list_length(use->keys) > list_length(other->keys);
}

/* NULL if there is none. `index`: NULL for those of an OR. */
static KlusterUse *
best_use_of(RelOptInfo *rel, const KlusterIndex *index, Relids outer)
{
	KlusterUse *best = NULL;
	ListCell *cell;

	foreach(cell, kluster_rel(rel)->uses)
	{
		KlusterUse *use = lfirst(cell);

		if (use->index == index && bms_is_subset(use->outer, outer) && is_better(use, best))
			best = use;
	}
	return best;
}

static void
add_use(KlusterRoute *route, KlusterUse *use)
{
	route->uses = route->uses == NIL || is_better(use, linitial(route->uses)) ? lcons(use, route->uses)
																			  : lappend(route->uses, use);
}

static List *
best_uses(RelOptInfo *rel, Relids outer, bool is_native)
{
	List *uses = NIL;
	ListCell *cell;

	foreach(cell, lappend(list_copy(kluster_rel(rel)->indexes), NULL))
	{
		KlusterUse *use = best_use_of(rel, lfirst(cell), outer);

		if (use != NULL && use->is_native == is_native)
			uses = lappend(uses, use);
	}
	return uses;
}

KlusterRoute *
kluster_native_route(RelOptInfo *rel, Relids outer)
{
	KlusterRoute *route = palloc0(sizeof(KlusterRoute));
	ListCell *cell;

	foreach(cell, best_uses(rel, outer, true))
		add_use(route, lfirst(cell));
	return route;
}

Selectivity
kluster_route_share(const KlusterRoute *route)
{
	return route->uses == NIL ? 1 : ((const KlusterUse *) linitial(route->uses))->scanned;
}

double
kluster_native_rows(PlannerInfo *root, RelOptInfo *rel, Relids outer)
{
	if (kluster_rel(rel)->is_one_row)
		return 1;
	return Max(1, rel->tuples * kluster_route_share(kluster_native_route(rel, outer)));
}

static bool
has_key_from(const KlusterUse *use, const RestrictInfo *condition)
{
	ListCell *cell;

	foreach(cell, use->keys)
		if (((const KlusterKey *) lfirst(cell))->origin == condition)
			return true;
	return false;
}

/* MySQL may find that few rows have such a value, also by an index that it has made for a foreign key. */
static bool
has_other_equality(RelOptInfo *rel, const KlusterUse *use)
{
	ListCell *cell;

	foreach(cell, kluster_rel(rel)->remote)
	{
		const RestrictInfo *condition = lfirst_node(RestrictInfo, cell);

		if ((condition->mergeopfamilies != NIL || IsA(condition->clause, ScalarArrayOpExpr)) &&
			!has_key_from(use, condition))
			return true;
	}
	return false;
}

/* With old statistics, MySQL can prefer to read all entries of an index that has the needed columns. */
static bool
is_worth_forcing(RelOptInfo *rel, const KlusterUse *use)
{
	return use->index != NULL && (use->index->is_primary || use->scanned < SMALL_SHARE) &&
		   !has_other_equality(rel, use);
}

/* Estimates can be wrong, and a search that the shard does not take costs little. So it gets all that can help. */
KlusterRoute *
kluster_best_route(RelOptInfo *rel, Relids outer)
{
	KlusterRoute *route = kluster_native_route(rel, outer);
	Selectivity native = kluster_route_share(route);
	ListCell *cell;

	if (route->uses != NIL && ((const KlusterUse *) linitial(route->uses))->is_one_row)
		return route;
	route->is_forced = route->uses != NIL && is_worth_forcing(rel, linitial(route->uses));
	foreach(cell, best_uses(rel, outer, false))
	{
		KlusterUse *use = lfirst(cell);

		if (!use->filters && use->scanned * KLUSTER_INDEX_FACTOR >= native)
			continue;
		add_use(route, use);
		route->is_forced = route->is_forced || use->scanned * KLUSTER_INDEX_FACTOR < 1;
	}
	return route;
}

static KlusterRoute *
ordered_route(PlannerInfo *root, RelOptInfo *rel, KlusterUse *use, KlusterIndexOrder *order)
{
	KlusterRoute *route = palloc0(sizeof(KlusterRoute));

	route->uses = list_make1(use);
	route->order = order;
	route->is_forced =
		use->index->column != NULL || (root->tuple_fraction > 0 && !has_other_equality(rel, use));
	return route;
}

/* Not every scan can read ranges, so an order with misplaced NULLs is offered beside the shorter one without them. */
List *
kluster_ordered_routes(PlannerInfo *root, RelOptInfo *rel)
{
	List *routes = NIL;
	ListCell *cell;

	foreach(cell, root->query_pathkeys == NIL ? NIL : kluster_rel(rel)->indexes)
	{
		const KlusterIndex *index = lfirst(cell);
		KlusterUse *use = best_use_of(rel, index, rel->lateral_relids);
		KlusterIndexOrder *order;

		if (index->info.indpred != NIL && !index->info.predOK)
			continue;
		if (use == NULL)
			use = kluster_use_without_keys(root, index);
		order = kluster_index_order(root, use, true);
		if (order != NULL && order->misplaced != NULL)
			routes = lappend(routes, ordered_route(root, rel, use, order));
		if (order == NULL || order->misplaced != NULL)
			order = kluster_index_order(root, use, false);
		if (order != NULL)
			routes = lappend(routes, ordered_route(root, rel, use, order));
	}
	return routes;
}

bool
kluster_has_native_order(RelOptInfo *rel)
{
	return kluster_rel(rel)->has_native_order;
}

bool
kluster_route_searches(const KlusterRoute *route)
{
	ListCell *cell;

	foreach(cell, route->uses)
		if (!((const KlusterUse *) lfirst(cell))->is_native)
			return true;
	return false;
}

bool
kluster_has_ranges(const KlusterRoute *route)
{
	return route->order != NULL && (route->order->splits_nulls || route->order->has_runs);
}

static List *
add_indexes(List *oids, const KlusterUse *use)
{
	ListCell *side;
	ListCell *cell;

	if (use->index != NULL && OidIsValid(use->index->info.indexoid))
		oids = list_append_unique_oid(oids, use->index->info.indexoid);
	foreach(side, use->alternatives)
		foreach(cell, (List *) lfirst(side))
			oids = add_indexes(oids, lfirst(cell));
	return oids;
}

List *
kluster_route_indexes(const KlusterRoute *route)
{
	List *oids = NIL;
	ListCell *cell;

	foreach(cell, route->uses)
		if (foreach_current_index(cell) == 0 || !((const KlusterUse *) lfirst(cell))->is_native)
			oids = add_indexes(oids, lfirst(cell));
	return oids;
}

static List *
uses_for_child(PlannerInfo *root, List *uses, RelOptInfo *child)
{
	List *copies = NIL;
	ListCell *cell;
	ListCell *inner;

	foreach(cell, uses)
	{
		const KlusterUse *use = lfirst(cell);
		KlusterUse *copy = palloc(sizeof(KlusterUse));

		*copy = *use;
		copy->keys = copy->alternatives = NIL;
		foreach(inner, use->keys)
		{
			KlusterKey *key = palloc(sizeof(KlusterKey));

			*key = *(const KlusterKey *) lfirst(inner);
			key->condition = (Expr *) kluster_for_child(root, (Node *) key->condition, child);
			copy->keys = lappend(copy->keys, key);
		}
		foreach(inner, use->alternatives)
			copy->alternatives = lappend(copy->alternatives, uses_for_child(root, lfirst(inner), child));
		copies = lappend(copies, copy);
	}
	return copies;
}

List *
kluster_route_for_child(PlannerInfo *root, List *private, RelOptInfo *child)
{
	KlusterRoute *route;

	if (list_length(private) < 2)
		return private;
	route = palloc(sizeof(KlusterRoute));
	*route = *(const KlusterRoute *) lsecond(private);
	route->uses = uses_for_child(root, route->uses, child);
	return list_make2(linitial(private), route);
}
