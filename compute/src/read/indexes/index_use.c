/*
 * index_use.c: lets PostgreSQL make paths for the indexes, and keeps what a shard can do of each.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/hash.h"
#include "catalog/pg_am.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"
#include "utils/selfuncs.h"

#include "base/compat.h"
#include "read/expressions/risk.h"
#include "read/indexes/bound.h"
#include "read/indexes/index_use.h"
#include "read/relation.h"
#include "read/shippable.h"

/* A value of fewer bytes fits into the prefix of a native index. */
#define SHORT_VALUE 100

/* The share of rows that are assumed to begin like a longer one. No statistics tell it. */
#define ALIKE_SHARE 0.1

static bool
has_parts_in_order(const KlusterIndex *index)
{
	return index->info.relam == BTREE_AM_OID || index->info.relam == HASH_AM_OID;
}

static bool
is_equality(const KlusterIndex *index, int part, const Expr *condition)
{
	int strategy = index->info.relam == HASH_AM_OID ? HTEqualStrategyNumber : BTEqualStrategyNumber;
	Oid family = index->info.opfamily[part];

	if (IsA(condition, NullTest))
		return ((const NullTest *) condition)->nulltesttype == IS_NULL;
	if (IsA(condition, ScalarArrayOpExpr))
		return get_op_opfamily_strategy(((const ScalarArrayOpExpr *) condition)->opno, family) == strategy;
	return IsA(condition, OpExpr) &&
		   get_op_opfamily_strategy(((const OpExpr *) condition)->opno, family) == strategy;
}

static bool
can_search(const KlusterIndex *index, int part, Oid operator, Expr * value)
{
	return kluster_is_value(index->info.rel->relids, value) &&
		   kluster_can_search(index->column->definition, index->column->kind, part, operator);
}

static bool
is_searchable(const KlusterIndex *index, const KlusterKey *key)
{
	int part = linitial_int(key->parts);
	const OpExpr *operation = (const OpExpr *) key->condition;
	const ScalarArrayOpExpr *list = (const ScalarArrayOpExpr *) key->condition;
	const RowCompareExpr *rows = (const RowCompareExpr *) key->condition;

	if (IsA(key->condition, OpExpr))
		return can_search(index, part, operation->opno, lsecond(operation->args));
	if (IsA(key->condition, ScalarArrayOpExpr))
		return can_search(index, part, list->opno, lsecond(list->args));
	if (!IsA(key->condition, RowCompareExpr))
		return IsA(key->condition, NullTest);
	for (int i = 0; i < list_length(key->parts); i++)
		if (!can_search(index, list_nth_int(key->parts, i), list_nth_oid(rows->opnos, i),
						list_nth(rows->rargs, i)))
			return false;
	return true;
}

/* MySQL finds no range for other forms, such as `flag IS TRUE`. */
static bool
is_comparison(const Expr *condition)
{
	return IsA(condition, OpExpr) || IsA(condition, ScalarArrayOpExpr) || IsA(condition, NullTest) ||
		   IsA(condition, RowCompareExpr);
}

/* Returns false if the shard has no use for the key. */
static bool
choose_form(const KlusterIndex *index, KlusterKey *key, bool is_checked)
{
	Relids own = index->info.rel->relids;

	if (linitial_int(key->parts) >= index->parts)
		return false;
	if (index->column != NULL)
	{
		key->form = KLUSTER_KEY_SEARCHED;
		return is_searchable(index, key);
	}
	key->form = is_checked && is_comparison(key->origin->clause) ? KLUSTER_KEY_SENT : KLUSTER_KEY_DERIVED;
	if (key->form == KLUSTER_KEY_SENT || kluster_ships_condition(own, key->condition))
		return true;
	key->form = KLUSTER_KEY_BOUND;
	return kluster_can_bound(own, key->condition);
}

/* The conditions of a use while it is made; RestrictInfos. */
typedef struct Conditions
{
	List *narrowing;
	List *unchecked;
	Bitmapset *equal;	   /* parts with a value or a list of values */
	Bitmapset *with_value; /* parts with one value that is not NULL */
} Conditions;

/* Only terms are found in any part. Otherwise a part narrows the search only if all earlier ones have values. */
static bool
narrows(const KlusterIndex *index, const Conditions *conditions, int part)
{
	for (int i = 0; i < part && (index->column == NULL || index->column->kind != KLUSTER_TERMS); i++)
		if (!bms_is_member(i, conditions->equal))
			return false;
	return true;
}

static void
add_keys(PlannerInfo *root, KlusterUse *use, Conditions *conditions, const IndexClause *clause)
{
	const KlusterIndex *index = use->index;
	bool is_checked = kluster_checks_at_shard(root, index->info.rel, clause->rinfo);
	int part = clause->indexcol;
	ListCell *cell;

	foreach(cell, narrows(index, conditions, part) ? clause->indexquals : NIL)
	{
		RestrictInfo *derived = lfirst_node(RestrictInfo, cell);
		KlusterKey *key = palloc(sizeof(KlusterKey));

		key->condition = derived->clause;
		key->parts = IsA(derived->clause, RowCompareExpr) ? clause->indexcols : list_make1_int(part);
		key->origin = clause->rinfo;
		if (!choose_form(index, key, is_checked) ||
			kluster_would_delay_cursor(root, index->info.rel->relids, key->condition))
			continue;
		use->keys = lappend(use->keys, key);
		use->outer = bms_add_members(use->outer, clause->rinfo->clause_relids);
		conditions->narrowing = lappend(conditions->narrowing, derived);
		if (!is_checked)
			conditions->unchecked = lappend(conditions->unchecked, derived);
		/* The parts before the range of a span are searched only by equality. */
		if (!has_parts_in_order(index))
			conditions->equal = bms_add_member(conditions->equal, part);
		if (!has_parts_in_order(index) || key->form == KLUSTER_KEY_BOUND ||
			!is_equality(index, part, key->condition))
			continue;
		conditions->equal = bms_add_member(conditions->equal, part);
		if (!IsA(key->condition, ScalarArrayOpExpr))
			use->fixed = bms_add_member(use->fixed, part);
		if (IsA(key->condition, OpExpr))
			conditions->with_value = bms_add_member(conditions->with_value, part);
	}
}

static Selectivity
selectivity_of(PlannerInfo *root, const RelOptInfo *rel, List *conditions)
{
	return clauselist_selectivity(root, conditions, rel->relid, JOIN_INNER, NULL);
}

/* By the constant, or else by the average of the column. */
static bool
may_be_long(PlannerInfo *root, const KlusterIndex *index, const KlusterKey *key)
{
	Node *value = IsA(key->condition, OpExpr) ? lsecond(((const OpExpr *) key->condition)->args) : NULL;
	const Const *constant = value != NULL && IsA(value, Const) ? (const Const *) value : NULL;
	int32 width;

	if (IsA(key->condition, NullTest))
		return false;
	if (constant != NULL && constant->constlen == -1 && !constant->constisnull)
		return toast_raw_datum_size(constant->constvalue) > SHORT_VALUE;
	width = get_attavgwidth(planner_rt_fetch(index->info.rel->relid, root)->relid,
							(AttrNumber) index->info.indexkeys[linitial_int(key->parts)]);
	return width == 0 || width > SHORT_VALUE / 2;
}

/* Long values such as paths often begin alike. A sort key tells them apart, and a prefix does not. */
static bool
needs_sort_key(PlannerInfo *root, const KlusterUse *use)
{
	ListCell *cell;

	foreach(cell, use->index->has_sort_key ? use->keys : NIL)
	{
		const KlusterKey *key = lfirst(cell);

		if (bms_is_member(linitial_int(key->parts), use->index->prefixes) &&
			may_be_long(root, use->index, key))
			return true;
	}
	return false;
}

/* `clauses`: IndexClauses in the order of the parts. */
static KlusterUse *
make_use(PlannerInfo *root, const KlusterIndex *index, List *clauses)
{
	IndexOptInfo *info = unconstify(IndexOptInfo *, &index->info);
	RelOptInfo *rel = info->rel;
	KlusterUse *use = palloc0(sizeof(KlusterUse));
	Conditions conditions = {NIL};
	ListCell *cell;

	use->index = index;
	use->is_native = index->column == NULL;
	use->outer = bms_copy(rel->lateral_relids);
	foreach(cell, clauses)
		add_keys(root, use, &conditions, lfirst_node(IndexClause, cell));
	use->outer = bms_del_member(use->outer, rel->relid);
	if (bms_is_empty(use->outer))
		use->outer = NULL;
	foreach(cell, info->indpred)
		if (!kluster_ships_condition(rel->relids, lfirst(cell)))
			conditions.unchecked = lappend(conditions.unchecked, lfirst(cell));
	use->filters = conditions.unchecked != NIL;
	use->passed = selectivity_of(root, rel, conditions.unchecked);
	use->scanned = selectivity_of(root, rel, add_predicate_to_index_quals(info, conditions.narrowing));
	use->is_one_row = index->is_unique && bms_num_members(conditions.with_value) == info->nkeycolumns;
	if (use->is_one_row)
		use->scanned = Min(use->scanned, 1 / Max(rel->tuples, 1));
	if (needs_sort_key(root, use))
	{
		use->scanned = Max(use->scanned, ALIKE_SHARE);
		use->is_one_row = false;
	}
	return use;
}

KlusterUse *
kluster_use_without_keys(PlannerInfo *root, const KlusterIndex *index)
{
	return make_use(root, index, NIL);
}

/* NULL if the shard would read all rows. */
static KlusterUse *
use_of_path(PlannerInfo *root, const IndexPath *path)
{
	KlusterUse *use = make_use(root, (const KlusterIndex *) path->indexinfo, path->indexclauses);

	return use->keys == NIL && path->indexinfo->indpred == NIL ? NULL : use;
}

/*
 * PostgreSQL asks this for each path that it makes. It then drops most of them by the costs of its own storage, so the uses are
 * taken here. The paths for bitmaps may serve only one side of an OR.
 */
static void
estimate_path(PlannerInfo *root, IndexPath *path, double loops, Cost *startup, Cost *total,
			  Selectivity *selectivity, double *correlation, double *pages)
{
	KlusterRel *info = kluster_rel(path->path.parent);
	KlusterUse *use = use_of_path(root, path);

	if (use != NULL && path->indexinfo->amhasgettuple)
		info->uses = lappend(info->uses, use);
	*selectivity = use == NULL ? 1 : use->scanned;
	*startup = *correlation = *pages = 0;
	*total = *selectivity * path->path.parent->tuples * cpu_index_tuple_cost;
}

/* Returns the paths that PostgreSQL has kept. */
static List *
make_paths(PlannerInfo *root, RelOptInfo *rel, List *indexes, bool for_bitmaps)
{
	List *described = rel->indexlist;
	List *others = rel->pathlist;
	List *paths;
	ListCell *cell;

	foreach(cell, indexes)
	{
		IndexOptInfo *info = lfirst(cell);

		info->amcostestimate = KLUSTER_CALLBACK(void, estimate_path);
		info->amhasgettuple = !for_bitmaps;
		info->amhasgetbitmap = for_bitmaps;
	}
	rel->indexlist = indexes;
	rel->pathlist = NIL;
	create_index_paths(root, rel);
	paths = rel->pathlist;
	rel->indexlist = described;
	rel->pathlist = others;
	return paths;
}

/* Is there an OR among the RestrictInfos? `unchecked`: one that the shard does not check. */
static bool
has_or(PlannerInfo *root, RelOptInfo *rel, List *conditions, bool unchecked)
{
	ListCell *cell;

	foreach(cell, conditions)
		if (restriction_is_or_clause(lfirst(cell)) &&
			(!unchecked || !kluster_checks_at_shard(root, rel, lfirst(cell))))
			return true;
	return false;
}

static List *uses_of_bitmap(PlannerInfo *root, Path *bitmap);

/* NULL if the shard would read all rows for one of the sides. */
static KlusterUse *
use_of_or(PlannerInfo *root, const BitmapOrPath *path)
{
	RelOptInfo *rel = path->path.parent;
	KlusterUse *use = palloc0(sizeof(KlusterUse));
	ListCell *side;
	ListCell *cell;

	use->is_native = true;
	foreach(side, path->bitmapquals)
	{
		List *together = uses_of_bitmap(root, lfirst(side));
		Selectivity least = 1;

		if (together == NIL)
			return NULL;
		foreach(cell, together)
		{
			const KlusterUse *inner = lfirst(cell);

			least = Min(least, inner->scanned);
			use->outer = bms_add_members(use->outer, inner->outer);
			use->is_native = use->is_native && inner->is_native;
		}
		use->alternatives = lappend(use->alternatives, together);
		use->scanned = Min(1, use->scanned + least);
	}
	use->filters = has_or(root, rel, rel->baserestrictinfo, true) ||
				   (!bms_equal(use->outer, rel->lateral_relids) && has_or(root, rel, rel->joininfo, true));
	use->passed = use->filters ? use->scanned : 1;
	return use;
}

/* The uses hold together. */
static List *
uses_of_bitmap(PlannerInfo *root, Path *bitmap)
{
	List *uses = NIL;
	KlusterUse *use;
	ListCell *cell;

	if (IsA(bitmap, BitmapAndPath))
	{
		foreach(cell, ((BitmapAndPath *) bitmap)->bitmapquals)
			uses = list_concat(uses, uses_of_bitmap(root, lfirst(cell)));
		return uses;
	}
	use = IsA(bitmap, BitmapOrPath) ? use_of_or(root, (BitmapOrPath *) bitmap)
									: use_of_path(root, castNode(IndexPath, bitmap));
	return use == NULL ? NIL : list_make1(use);
}

List *
kluster_find_uses(PlannerInfo *root, RelOptInfo *rel, List *indexes)
{
	List *uses;
	ListCell *path;
	ListCell *cell;

	(void) make_paths(root, rel, indexes, false);
	uses = kluster_rel(rel)->uses;
	if (!has_or(root, rel, rel->baserestrictinfo, false) && !has_or(root, rel, rel->joininfo, false))
		return uses;
	foreach(path, make_paths(root, rel, indexes, true))
		foreach(cell, uses_of_bitmap(root, lfirst_node(BitmapHeapPath, path)->bitmapqual))
			if (((KlusterUse *) lfirst(cell))->index == NULL)
				uses = lappend(uses, lfirst(cell));
	return uses;
}
