/*
 * plan_partition.c: what the planner must know about a table that is a partition, or inherits from another one.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "common/int.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "parser/parsetree.h"
#include "utils/partcache.h"

#include "read/relation.h"

/* The value of LIMIT or OFFSET, which is 0 if there is none. Returns false if it is not known yet, or is wrong. */
static bool
read_bound(Node *bound, int64 *value)
{
	Const *constant = (Const *) bound;

	*value = 0;
	if (bound == NULL)
		return true;
	if (!IsA(bound, Const) || constant->constisnull)
		return false;
	*value = DatumGetInt64(constant->constvalue);
	return *value >= 0;
}

/* Do the rows of this scan reach the limit of the query unchanged, in this order, together with those of other partitions? */
static bool
feeds_limit(PlannerInfo *root, RelOptInfo *rel, List *pathkeys)
{
	Query *parse = root->parse;

	/* PostgreSQL sets limit_tuples only if there are no groups, windows or functions that return sets. */
	return root->limit_tuples > 0 && parse->commandType == CMD_SELECT && root->rowMarks == NIL &&
		   parse->limitCount != NULL && parse->limitOption == LIMIT_OPTION_COUNT &&
		   rel->top_parent_relids != NULL && bms_equal(rel->top_parent_relids, root->all_baserels) &&
		   kluster_rel(rel)->local == NIL && pathkeys_contained_in(root->sort_pathkeys, pathkeys);
}

List *
kluster_partition_limit(PlannerInfo *root, RelOptInfo *rel, List *pathkeys)
{
	KlusterLimit *limit;
	int64 count;
	int64 offset;

	if (!feeds_limit(root, rel, pathkeys) || !read_bound(root->parse->limitCount, &count) ||
		!read_bound(root->parse->limitOffset, &offset) || pg_add_s64_overflow(count, offset, &count))
		return NIL;
	limit = palloc0(sizeof(KlusterLimit));
	limit->count = (Node *) makeConst(INT8OID, -1, InvalidOid, sizeof(int64), Int64GetDatum(count), false,
									  FLOAT8PASSBYVAL);
	return list_make1(limit);
}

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
