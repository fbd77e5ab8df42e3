/*
 * plan_partition.c: what the planner must know about a table that is a partition, or inherits from another one.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "parser/parsetree.h"
#include "utils/partcache.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "base/index_parts.h"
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

static bool
is_key_among(Oid oid, const Bitmapset *columns)
{
	Relation index = index_open(oid, AccessShareLock);
	Form_pg_index form = index->rd_index;
	bool is = form->indisunique && form->indisvalid && form->indimmediate &&
			  RelationGetIndexPredicate(index) == NIL;

	for (int i = 0; is && i < form->indnkeyatts; i++)
		is = bms_is_member(form->indkey.values[i], columns);
	index_close(index, AccessShareLock);
	return is;
}

bool
kluster_has_table_key(PlannerInfo *root, RelOptInfo *rel)
{
	const RelOptInfo *whole =
		IS_OTHER_REL(rel) ? find_base_rel(root, bms_singleton_member(rel->top_parent_relids)) : NULL;
	Bitmapset *bound = NULL;
	Relation table;
	bool has = false;
	ListCell *cell;

	if (whole == NULL || whole->part_scheme == NULL)
		return false;
	foreach(cell, whole->baserestrictinfo)
	{
		AttrNumber column = kluster_bound_column(whole->relids, lfirst_node(RestrictInfo, cell)->clause);

		if (column > 0)
			bound = bms_add_member(bound, column);
	}
	table = table_open(planner_rt_fetch(whole->relid, root)->relid, NoLock);
	foreach(cell, RelationGetIndexList(table))
		has =
			has || (!kluster_is_unconcerned_index(lfirst_oid(cell)) && is_key_among(lfirst_oid(cell), bound));
	table_close(table, NoLock);
	return has;
}
