/*
 * index_only.c: aggregates over many rows whose conditions a sort key decides exactly.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/xact.h"
#include "catalog/pg_am.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "utils/array.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "base/quote.h"
#include "index/codec/codec.h"
#include "read/indexes/index_only.h"
#include "read/indexes/route_text.h"
#include "read/indexes/search.h"
#include "read/snapshot_rows.h"
#include "table/keys/overflow.h"

/* With fewer rows, the subqueries cost the shard more than they save. */
#define LEAST_ROWS 200

/* A search joins the ranges of much longer lists (key_range.c). */
#define MOST_VALUES 1000

/* InvalidOid unless it compares with a value or a list. */
static Oid
operator_of(const Expr *condition)
{
	if (IsA(condition, ScalarArrayOpExpr))
		return ((const ScalarArrayOpExpr *) condition)->opno;
	return IsA(condition, OpExpr) ? ((const OpExpr *) condition)->opno : InvalidOid;
}

static double
count_values(const Expr *condition)
{
	const Const *list =
		IsA(condition, ScalarArrayOpExpr) ? lsecond(((const ScalarArrayOpExpr *) condition)->args) : NULL;
	const ArrayType *array;

	if (list == NULL)
		return 1;
	if (!IsA(list, Const) || list->constisnull)
		return MOST_VALUES + 1;
	array = DatumGetArrayTypeP(list->constvalue);
	return Max(1, ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array)));
}

static bool
is_exact_key(const KlusterIndexCodec *codec, const KlusterKey *key)
{
	const KlusterEncoder *encoder = codec->encoders[linitial_int(key->parts)];
	Oid left;
	Oid right;

	if (!OidIsValid(operator_of(key->condition)) || !encoder->is_exact || !encoder->is_ordered)
		return false;
	op_input_types(operator_of(key->condition), &left, &right);
	return (left == right || encoder->group == KLUSTER_INTEGERS) && encoder->version == NIL;
}

static bool
is_exact_search(const KlusterUse *use)
{
	const KlusterIndexDefinition *definition = use->index->column->definition;
	const KlusterIndexCodec *codec = kluster_index_codec(definition, KLUSTER_SORT_KEY);
	double values = 1;
	const ListCell *cell;

	/* Enumerations and composite types, also within others, can outdate a column while its plans stay valid. */
	for (int i = 0; i < definition->count; i++)
		if (get_typtype(definition->parts[i].class_type) == TYPTYPE_PSEUDO)
			return false;
	foreach(cell, use->keys)
	{
		if (!is_exact_key(codec, lfirst(cell)))
			return false;
		values *= count_values(((const KlusterKey *) lfirst(cell))->condition);
	}
	return values <= MOST_VALUES;
}

/* A key with another operator is derived, as from LIKE, and lets more rows through. */
static bool
decides(const KlusterUse *use, Expr *condition)
{
	const ListCell *cell;

	foreach(cell, OidIsValid(operator_of(condition)) ? use->keys : NIL)
	{
		const KlusterKey *key = lfirst(cell);

		if (equal(key->origin->clause, condition) &&
			(equal(key->condition, condition) ||
			 get_commutator(operator_of(key->condition)) == operator_of(condition)))
			return true;
	}
	return !contain_mutable_functions((Node *) condition) &&
		   predicate_implied_by(list_make1(condition), use->index->info.indpred, false);
}

/* NULL if there is none. */
static const KlusterUse *
deciding_use(const RelOptInfo *rel, const KlusterRoute *route, const List *conditions)
{
	const KlusterUse *use = route->uses == NIL ? NULL : linitial(route->uses);
	const ListCell *cell;

	if (use == NULL || use->is_native || use->index == NULL || use->index->info.relam != BTREE_AM_OID ||
		use->scanned * rel->tuples < LEAST_ROWS || !is_exact_search(use))
		return NULL;
	foreach(cell, conditions)
		if (!decides(use, lfirst(cell)))
			return NULL;
	return use;
}

/* No other step may add to the text. A serializable read with subqueries would conflict with more changes (locking/row_list.h). */
static bool
is_plain_aggregation(const PlannerInfo *root, const KlusterSelect *select, const KlusterRoute *route)
{
	return root->parse->hasAggs && root->parent_root == NULL &&
		   bms_membership(root->all_baserels) == BMS_SINGLETON && route->order == NULL &&
		   route->reading == KLUSTER_READ_ALL && select->pathkeys == NIL && select->limit == NULL &&
		   !IsolationIsSerializable();
}

/* Of the targets, those that nothing but the conditions needs. */
static List *
spared_columns(const KlusterSelect *select, const List *conditions)
{
	Bitmapset *returned = NULL;
	Bitmapset *checked = NULL;
	List *spared = NIL;
	const ListCell *cell;

	pull_varattnos((Node *) select->from->reltarget->exprs, select->from->relid, &returned);
	pull_varattnos((Node *) conditions, select->from->relid, &checked);
	if (bms_next_member(bms_union(returned, checked), -1) <= -FirstLowInvalidHeapAttributeNumber)
		return NIL;
	foreach(cell, select->targets)
		if (!bms_is_member(lfirst_node(Var, cell)->varattno - FirstLowInvalidHeapAttributeNumber, returned))
			spared = lappend(spared, lfirst(cell));
	return spared;
}

/* PostgreSQL does not ask whether the array of ALL is empty, with which even NULL passes. */
static bool
has_list(Node *node, void *context)
{
	return node != NULL && (IsA(node, ScalarArrayOpExpr) || expression_tree_walker(node, has_list, NULL));
}

/* Does a NULL in any of their columns make them fail? */
static bool
are_strict(const List *conditions)
{
	const ListCell *cell;

	foreach(cell, conditions)
	{
		ScalarArrayOpExpr *any = lfirst(cell);

		if (has_list(IsA(any, ScalarArrayOpExpr) && any->useOr ? (Node *) any->args : lfirst(cell), NULL))
			return false;
	}
	return !contain_nonstrict_functions((Node *) conditions);
}

static char *
fetch_text(Oid relid, const Var *column)
{
	const Bitmapset *keys = kluster_key_columns(relid);
	List *names = bms_is_empty(keys) ? list_make1(kluster_identifier(kluster_table(relid)->row_column)) : NIL;
	StringInfoData out;
	const ListCell *cell;

	for (int key = -1; (key = bms_next_member(keys, key)) >= 0;)
		names = lappend(names, kluster_identifier(kluster_column_name(relid, (AttrNumber) key)));
	initStringInfo(&out);
	appendStringInfoString(&out, "(SELECT ");
	kluster_append_whole_column(&out, relid, column->varattno, "k");
	appendStringInfoString(&out, " FROM ");
	kluster_append_table(&out, kluster_table(relid));
	foreach(cell, names)
	{
		appendStringInfo(&out, " %s k.%s = ", foreach_current_index(cell) == 0 ? "AS k WHERE" : "AND",
						 (char *) lfirst(cell));
		kluster_append_alias(&out, column->varno);
		appendStringInfo(&out, ".%s", (char *) lfirst(cell));
	}
	appendStringInfoChar(&out, ')');
	return out.data;
}

static List *
unless_null(Expr *column, List *conditions)
{
	NullTest *test = makeNode(NullTest);

	test->arg = copyObject(column);
	test->nulltesttype = IS_NULL;
	test->location = -1;
	return list_make1(make_orclause(list_make2(test, make_ands_explicit(conditions))));
}

/* The conditions are strict, so the shard leaves out rows with a real NULL, and NULL can mean that the key has decided. */
bool
kluster_deparse_index_only(KlusterDeparse *deparse, KlusterSelect *select, const KlusterRoute *route,
						   List **local)
{
	Oid relid = planner_rt_fetch(select->from->relid, deparse->root)->relid;
	const KlusterUse *use = *local != NIL && is_plain_aggregation(deparse->root, select, route)
								? deciding_use(select->from, route, *local)
								: NULL;
	List *spared = use == NULL ? NIL : spared_columns(select, *local);
	const char *is_complete;
	const ListCell *cell;

	if (spared == NIL || !are_strict(*local) || !kluster_has_row_keys(relid))
		return false;
	is_complete = psprintf("LENGTH(%s) < %d", kluster_searched_column(use->index), KLUSTER_ORDERED_BYTES);
	foreach(cell, spared)
	{
		const char *field = psprintf("IF(%s, NULL, %s)", is_complete, fetch_text(relid, lfirst(cell)));

		select->last_field =
			select->last_field == NULL ? field : psprintf("%s, %s", select->last_field, field);
	}
	select->targets = list_difference_ptr(select->targets, spared);
	kluster_deparse_route(deparse, select, route);
	appendStringInfo(&deparse->out->sql, " AND (%s OR %s IS NOT NULL)", is_complete,
					 fetch_text(relid, linitial(spared)));
	/* An empty list is written as one field. Scans ignore that of this column. */
	if (select->targets == NIL)
		select->targets =
			list_make1(makeVar(select->from->relid, TableOidAttributeNumber, OIDOID, -1, InvalidOid, 0));
	select->targets = list_concat(select->targets, spared);
	*local = unless_null(linitial(spared), *local);
	return true;
}
