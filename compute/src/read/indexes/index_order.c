/*
 * index_order.c: compares the parts of an index with the pathkeys of the query.
 */
#include "postgres.h"

#include "catalog/pg_am.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/paths.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "read/expressions/special_terms.h"
#include "read/indexes/index_order.h"
#include "read/relation.h"
#include "table/keys/overflow.h"

static EquivalenceMember *
member_of(const KlusterIndex *index, int part, PathKey *pathkey)
{
	IndexOptInfo *info = unconstify(IndexOptInfo *, &index->info);
	ListCell *cell;

	foreach(cell, pathkey->pk_eclass->ec_has_volatile
					  ? NIL
					  : kluster_class_members(pathkey->pk_eclass, info->rel->relids))
	{
		EquivalenceMember *member = lfirst_node(EquivalenceMember, cell);

		if (bms_equal(member->em_relids, info->rel->relids) &&
			match_index_to_operand((Node *) member->em_expr, part, info))
			return member;
	}
	return NULL;
}

/* A sort key has the order of PostgreSQL's index. */
static bool
has_sort_key_order(const KlusterIndex *index, int part, const PathKey *pathkey, bool is_backward)
{
	const KlusterIndexDefinition *definition = index->column->definition;
	Oid collation = index->info.indexcollations[part];

	return kluster_has_ordered_part(definition, part) && pathkey->pk_opfamily == index->info.opfamily[part] &&
		   (!OidIsValid(collation) || collation == pathkey->pk_eclass->ec_collation) &&
		   pathkey->pk_nulls_first == (definition->parts[part].has_nulls_first != is_backward);
}

/* A native index has the order of the shard, whatever its operator class is. */
static bool
has_native_order(PlannerInfo *root, KlusterIndexOrder *order, const KlusterIndex *index, int part,
				 PathKey *pathkey, const EquivalenceMember *member, bool may_misplace)
{
	RelOptInfo *rel = index->info.rel;
	bool has_overflow = kluster_longest_value(planner_rt_fetch(rel->relid, root)->relid,
											  (AttrNumber) index->info.indexkeys[part]) > 0 ||
						kluster_has_float_sentinels(rel->relids, member->em_expr);

	if (bms_is_member(part, index->prefixes) || kluster_sort_expression(rel, pathkey) != member->em_expr)
		return false;
	if ((order->splits_nulls || order->has_runs) && has_overflow)
		return false;
	if (!kluster_sorts_nulls_alike(root, rel, pathkey, kluster_rel(rel)->remote))
	{
		if (order->pathkeys == NIL)
			order->splits_nulls = true;
		else if (may_misplace && !order->has_overflow && !has_overflow)
			order->misplaced = bms_add_member(order->misplaced, list_length(order->pathkeys));
		else
			return false;
		order->has_runs = has_overflow || order->misplaced != NULL;
	}
	order->has_overflow = order->has_overflow || has_overflow;
	return true;
}

/* Returns true if all parts are used up. */
static bool
follow_parts(PlannerInfo *root, KlusterIndexOrder *order, const KlusterIndex *index, const Bitmapset *fixed,
			 bool may_misplace)
{
	for (int part = 0; part < index->parts; part++)
	{
		int next = list_length(order->pathkeys);
		PathKey *pathkey;
		EquivalenceMember *member;
		bool is_backward;

		if (next == list_length(root->query_pathkeys))
			return false;
		pathkey = list_nth(root->query_pathkeys, next);
		member = member_of(index, part, pathkey);
		if (member == NULL && bms_is_member(part, fixed))
			continue;
		is_backward = kluster_is_descending(pathkey) != index->is_descending[part];
		if (member == NULL || (next > 0 && is_backward != order->is_backward) ||
			!(index->column != NULL
				  ? has_sort_key_order(index, part, pathkey, is_backward)
				  : has_native_order(root, order, index, part, pathkey, member, may_misplace)))
			return false;
		order->is_backward = is_backward;
		for (int i = 0; i <= part && order->index->column == NULL; i++)
			order->is_mixed = order->is_mixed || index->is_descending[i] != order->index->is_descending[0];
		order->pathkeys = lappend(order->pathkeys, pathkey);
		order->members = lappend(order->members, member);
	}
	return index->parts == index->info.nkeycolumns;
}

/* The parts of the primary key that the index has itself, and which InnoDB does not append again. */
static bool
shares_parts(const KlusterIndex *index, const KlusterIndex *primary)
{
	for (int i = 0; i < index->parts && index->column == NULL; i++)
		for (int k = 0; k < primary->parts; k++)
			if (index->info.indexkeys[i] == primary->info.indexkeys[k])
				return true;
	return false;
}

static bool
has_fixed_lengths(const KlusterIndex *index)
{
	for (int i = 0; i < index->parts; i++)
		if (get_typlen(index->info.opcintype[i]) < 0)
			return false;
	return true;
}

/* MySQL does not use the appended parts of a unique index, nor those that make an index too long. */
static bool
is_extended(const KlusterIndex *index)
{
	return index->primary != NULL &&
		   (index->column != NULL || (!index->is_unique && index->prefixes == NULL)) &&
		   has_fixed_lengths(index->primary) && !shares_parts(index, index->primary);
}

/* route_text.c hides IS NOT NULL from MySQL. */
static bool
has_range(const KlusterUse *use)
{
	ListCell *cell;

	foreach(cell, use->keys)
	{
		const KlusterKey *key = lfirst(cell);

		if (!bms_is_member(linitial_int(key->parts), use->fixed) && !IsA(key->condition, NullTest))
			return true;
	}
	return false;
}

KlusterIndexOrder *
kluster_index_order(PlannerInfo *root, const KlusterUse *use, bool may_misplace)
{
	const KlusterIndex *index = use->index;
	KlusterIndexOrder *order;
	bool is_used_up;

	if (index->name == NULL || (index->column != NULL && (index->column->kind != KLUSTER_SORT_KEY ||
														  index->info.relam != BTREE_AM_OID)))
		return NULL;
	order = palloc0(sizeof(KlusterIndexOrder));
	order->index = index;
	order->has_runs = index->column != NULL;
	is_used_up = follow_parts(root, order, index, use->fixed, may_misplace);
	order->own = list_length(order->pathkeys);
	if (is_used_up && is_extended(index) && (index->column == NULL || order->own > 0))
		(void) follow_parts(root, order, index->primary, NULL, false);
	/* MySQL reads an index with both directions backwards only for single values, not for ranges. */
	return order->pathkeys == NIL || (order->is_mixed && order->is_backward && has_range(use)) ? NULL : order;
}
