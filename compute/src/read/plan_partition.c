/*
 * plan_partition.c: what the planner must know about a table that is a partition, or inherits from another one.
 */
#include "postgres.h"

#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "utils/partcache.h"

#include "read/relation.h"

static bool
has_parameter(Node *node, void *context)
{
	return node != NULL && (IsA(node, Param) || expression_tree_walker(node, has_parameter, context));
}

bool
kluster_is_pruned_later(PlannerInfo *root, RelOptInfo *rel)
{
	Bitmapset *key = NULL;
	ListCell *cell;

	if (rel->reloptkind != RELOPT_OTHER_MEMBER_REL)
		return false;
	pull_varattnos((Node *) get_partition_qual_relid(planner_rt_fetch(rel->relid, root)->relid), 1, &key);
	foreach(cell, rel->baserestrictinfo)
	{
		Node *condition = (Node *) lfirst_node(RestrictInfo, cell)->clause;
		Bitmapset *used = NULL;

		pull_varattnos(condition, rel->relid, &used);
		if (bms_overlap(used, key) &&
			(has_parameter(condition, NULL) || contain_mutable_functions(condition)))
			return true;
	}
	return false;
}
