/*
 * partition_key.c: what the conditions of a relation say about the keys of its partitioned tables.
 *
 * Only equalities that the shards check count. They compare text by its bytes, so they hold in the collation of every key.
 */
#include "postgres.h"

#include "access/stratnum.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/lsyscache.h"
#include "utils/typcache.h"

#include "base/compat.h"
#include "read/partitions/spread.h"
#include "read/shippable.h"

static Node *
bare(Node *expression)
{
	while (IsA(expression, RelabelType))
		expression = (Node *) ((RelabelType *) expression)->arg;
	return expression;
}

/* The key of a partition that is partitioned again has the columns of this partition. */
static Node *
for_named_table(Node *node, void *context)
{
	const PlannerInfo *root = context;
	const AppendRelInfo *link;
	Var *column;

	if (node == NULL || !IsA(node, Var))
		return expression_tree_mutator(node, for_named_table, context);
	column = copyObject((Var *) node);
	while ((link = root->append_rel_array[column->varno]) != NULL)
	{
		column->varattno = link->parent_colnos[column->varattno - 1];
		column->varno = (int) link->parent_relid;
	}
	return (Node *) column;
}

static Node *
key_part(PlannerInfo *root, const RelOptInfo *table, int part)
{
	return bare(for_named_table(linitial(table->partexprs[part]), root));
}

static bool
is_equality(Oid operator, const PartitionSchemeData * scheme, int part)
{
	return get_op_opfamily_strategy(operator, scheme->partopfamily[part]) ==
		   (scheme->strategy == PARTITION_STRATEGY_HASH ? HTEqualStrategyNumber : BTEqualStrategyNumber);
}

/* A part of the key, and all expressions that are equal to it, also through others. */
static List *
equals_of(PlannerInfo *root, const RelOptInfo *table, int part, List *conditions)
{
	List *equals = list_make1(key_part(root, table, part));
	ListCell *cell;

	for (int done = 0; done < list_length(equals); done++)
		foreach(cell, conditions)
		{
			const OpExpr *operation = (OpExpr *) lfirst_node(RestrictInfo, cell)->clause;

			if (!IsA(operation, OpExpr) || list_length(operation->args) != 2)
				continue;
			for (int side = 0; side < 2; side++)
				if (equal(bare(list_nth(operation->args, side)), list_nth(equals, done)) &&
					is_equality(operation->opno, table->part_scheme, part))
					equals = list_append_unique(equals, bare(list_nth(operation->args, 1 - side)));
		}
	return equals;
}

/* The types of a family of hash operators give equal values the same hash. Bounds of different types cannot be compared here. */
static bool
are_partitioned_alike(const PartitionSchemeData *one, const PartitionSchemeData *other)
{
	if (one->strategy != other->strategy || one->partnatts != other->partnatts)
		return false;
	for (int i = 0; i < one->partnatts; i++)
		if (one->partopfamily[i] != other->partopfamily[i] ||
			one->partcollation[i] != other->partcollation[i] ||
			(one->strategy != PARTITION_STRATEGY_HASH && one->partopcintype[i] != other->partopcintype[i]))
			return false;
	return true;
}

bool
kluster_equates_keys(PlannerInfo *root, RelOptInfo *one, RelOptInfo *other, List *conditions)
{
	if (!are_partitioned_alike(one->part_scheme, other->part_scheme))
		return false;
	for (int i = 0; i < one->part_scheme->partnatts; i++)
		if (!list_member(equals_of(root, one, i, conditions), key_part(root, other, i)))
			return false;
	return true;
}

/* Groups are formed by the usual equality of a type, which need not be that of the key. */
static bool
is_among(Node *member, List *expressions, const PartitionSchemeData *scheme, int part)
{
	ListCell *cell;

	foreach(cell, expressions)
		if (equal(bare(lfirst(cell)), member) &&
			is_equality(lookup_type_cache(exprType(lfirst(cell)), TYPECACHE_EQ_OPR)->eq_opr, scheme, part))
			return true;
	return false;
}

static bool
determines_part(PlannerInfo *root, const KlusterRel *info, const RelOptInfo *table, int part,
				List *expressions)
{
	ListCell *cell;

	foreach(cell, equals_of(root, table, part, info->remote))
		if (is_among(lfirst(cell), expressions, table->part_scheme, part) ||
			kluster_is_value(info->own, lfirst(cell)))
			return true;
	return false;
}

static bool
determines_partition(PlannerInfo *root, const KlusterRel *info, RelOptInfo *table, List *expressions)
{
	int needed = 0;

	check_stack_depth();
	if (!IS_PARTITIONED_REL(table))
		return true;
	for (int i = -1; (i = bms_next_member(table->live_parts, i)) >= 0;)
	{
		if (!determines_partition(root, info, table->part_rels[i], expressions))
			return false;
		needed += !IS_DUMMY_REL(table->part_rels[i]);
	}
	for (int i = 0; needed > 1 && i < table->part_scheme->partnatts; i++)
		if (!determines_part(root, info, table, i, expressions))
			return false;
	return true;
}

bool
kluster_keeps_together(PlannerInfo *root, const KlusterRel *info, List *expressions)
{
	ListCell *cell;

	if (kluster_units_of(info) == 1)
		return true;
	foreach(cell, info->spread->dividers)
		if (determines_partition(root, info, lfirst(cell), expressions))
			return true;
	return false;
}
