/*
 * plan_order.c: the sort orders that a shard supports.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"

#include "base/compat.h"
#include "read/aggregate_result.h"
#include "read/relation.h"
#include "read/shippable.h"

/* Groups can be sorted by their grouping expressions, and by aggregates that are exact numbers. */
static bool
sorts_groups_by(KlusterRel *info, Expr *expression, Oid collation)
{
	Oid type = exprType((Node *) expression);

	if (tlist_member(expression, info->targets) == NULL)
		return false;
	if (IsA(expression, Aggref))
		return kluster_result_kind(expression) == KLUSTER_ONE_FIELD &&
			   (type == INT8OID || type == INT4OID || type == NUMERICOID);
	return kluster_ships_ordering(info->own, expression, collation);
}

static bool
sorts_by(KlusterRel *info, EquivalenceClass *class, EquivalenceMember *member)
{
	if (member->em_is_const)
		return false;
	if (info->is_grouped)
		return sorts_groups_by(info, member->em_expr, class->ec_collation);
	return !bms_is_empty(member->em_relids) && bms_is_subset(member->em_relids, info->own) &&
		   kluster_ships_ordering(info->own, member->em_expr, class->ec_collation);
}

Expr *
kluster_sort_expression(RelOptInfo *rel, PathKey *pathkey)
{
	EquivalenceClass *class = pathkey->pk_eclass;
	ListCell *cell;

	if (class->ec_has_volatile || pathkey->pk_opfamily >= FirstGenbkiObjectId)
		return NULL;
	foreach(cell, kluster_class_members(class, rel->relids))
	{
		EquivalenceMember *member = lfirst_node(EquivalenceMember, cell);

		if (sorts_by(kluster_rel(rel), class, member))
			return member->em_expr;
	}
	return NULL;
}

bool
kluster_ships_pathkeys(PlannerInfo *root, RelOptInfo *rel, List *pathkeys)
{
	ListCell *cell;

	foreach(cell, pathkeys)
		if (kluster_sort_expression(rel, lfirst_node(PathKey, cell)) == NULL)
			return false;
	return pathkeys != NIL;
}
