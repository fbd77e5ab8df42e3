/*
 * key_filter_plan.c: decides for each hash and merge join which side gives the keys, and by which conditions.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "read/joins/effects.h"
#include "read/joins/key_descent.h"
#include "read/joins/lookup_choice.h"
#include "table/keys/overflow.h"
#include "table/table_shape.h"

/* Fewer rows take less time than a round trip or two. */
#define LEAST_ROWS 500

/* A side is read ahead for its keys if the scans of the other one have so many times more rows. */
#define ROWS_FOR_A_KEY 4

/* How the nodes above use a node. */
typedef struct Place
{
	PlanState *parent;
	bool repeats;
	bool is_partial; /* it may not be read to its end */
	List **visited;	 /* plans of subqueries, which several nodes can share */
} Place;

static bool is_enabled = true;

void
kluster_define_key_filters(void)
{
	DefineCustomBoolVariable(
		"kluster.key_filters",
		"In a join, shards send only the rows that can match the keys of the other side.", NULL, &is_enabled,
		true, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
}

static bool
is_integer(Oid type)
{
	return type == INT2OID || type == INT4OID || type == INT8OID;
}

/* The codec of a column that the shard compares with any key exactly as an equality for this type does; otherwise NULL. */
static KlusterCodec *
codec_of(const KlusterKeyColumn *column, Oid compared, Oid key_type)
{
	KlusterType mapped;
	Oid type;
	int32 modifier;
	Oid collation;
	KlusterCodec *codec;

	get_atttypetypmodcoll(column->relid, column->number, &type, &modifier, &collation);
	/* The columns of other tables can have any type and character set in MySQL. */
	if (!kluster_is_managed(column->relid) || !kluster_type_of(type, modifier, &mapped))
		return NULL;
	if (is_integer(mapped.type) && is_integer(compared) && is_integer(key_type))
		return kluster_comparand_codec(mapped.type, -1);
	if (compared != key_type || compared != (mapped.type == VARCHAROID ? TEXTOID : mapped.type))
		return NULL;
	if (!(compared == TEXTOID || mapped.form == KLUSTER_PADDED || mapped.form == KLUSTER_BYTES ||
		  mapped.form == KLUSTER_UUID || mapped.form == KLUSTER_DECIMAL || mapped.form == KLUSTER_DATE ||
		  mapped.form == KLUSTER_TIMESTAMP || mapped.form == KLUSTER_TIMESTAMPTZ))
		return NULL;
	codec = kluster_comparand_codec(compared, -1);
	codec->nan_digits = kluster_nan_digits(&mapped);
	codec->longest = kluster_longest_value(column->relid, column->number);
	return codec;
}

static bool
is_plain_equality(const OpExpr *condition)
{
	return IsA(condition, OpExpr) && condition->opno < FirstGenbkiObjectId &&
		   strcmp(get_opname(condition->opno), "=") == 0 &&
		   (!OidIsValid(condition->inputcollid) || get_collation_isdeterministic(condition->inputcollid));
}

/* One way to filter a join. */
typedef struct Direction
{
	PlanState *join;
	bool from_inner;
	bool computes_all_keys; /* the join itself does, so one that fails would fail anyway */
	bool repeats;
} Direction;

/* The outer side of a condition is its first operand. NULL if it filters no scan. */
static KlusterKeyFilter *
filter_of(const Direction *direction, const OpExpr *condition)
{
	int key_side = direction->from_inner ? 1 : 0;
	PlanState *side =
		direction->from_inner ? outerPlanState(direction->join) : innerPlanState(direction->join);
	KlusterKeyFilter filter = {.key = list_nth(condition->args, key_side)};
	KlusterEffects effects = kluster_expression_effects((Node *) filter.key);
	Oid types[2];
	ListCell *cell;

	if (effects.is_volatile || effects.runs_code || (effects.may_fail && !direction->computes_all_keys) ||
		kluster_parameters_in((Node *) filter.key) != NULL)
		return NULL;
	op_input_types(condition->opno, &types[0], &types[1]);
	filter.key_type = types[key_side];
	foreach(cell,
			kluster_scans_with_column(side, list_nth(condition->args, 1 - key_side), direction->repeats))
	{
		KlusterFiltered *filtered = lfirst(cell);
		KlusterCodec *codec = codec_of(&filtered->column, types[1 - key_side], filter.key_type);

		if (filter.codec == NULL)
			filter.codec = codec;
		if (codec != NULL && codec->mapped.type == filter.codec->mapped.type &&
			codec->longest == filter.codec->longest)
			filter.scans = lappend(filter.scans, filtered);
	}
	return filter.scans == NIL ? NULL : memcpy(palloc(sizeof(filter)), &filter, sizeof(filter));
}

static double
rows_of(const KlusterKeyFilter *filter)
{
	double rows = 0;
	ListCell *cell;

	foreach(cell, filter->scans)
		rows += ((const KlusterFiltered *) lfirst(cell))->node->ss.ps.plan->plan_rows;
	return rows;
}

static List *
conditions_of(const PlanState *join)
{
	return IsA(join, HashJoinState) ? ((HashJoin *) join->plan)->hashclauses
									: ((MergeJoin *) join->plan)->mergeclauses;
}

/* NIL if the join also returns those rows of the filtered side that have no partner. */
static List *
filters_of(const Direction *direction, double least_rows)
{
	JoinType type = ((Join *) direction->join->plan)->jointype;
	bool keeps_outer = type == JOIN_LEFT || type == JOIN_ANTI;
	List *filters = NIL;
	ListCell *cell;

	if (!(type == JOIN_INNER || type == JOIN_SEMI ||
		  (direction->from_inner ? type == JOIN_RIGHT || KLUSTER_IS_REVERSED_JOIN(type) : keeps_outer)))
		return NIL;
	foreach(cell, conditions_of(direction->join))
	{
		KlusterKeyFilter *filter =
			is_plain_equality(lfirst(cell)) ? filter_of(direction, lfirst(cell)) : NULL;

		if (filter != NULL && rows_of(filter) >= Max(least_rows, LEAST_ROWS))
			filters = lappend(filters, filter);
	}
	return filters;
}

/* Rows that were read ahead cannot be read twice. NULL if a merge join needs that. */
static PlanState *
inner_rows_of(const MergeJoinState *join)
{
	PlanState *node = innerPlanState(join);

	if (!join->mj_SkipMarkRestore && !IsA(node, SortState) && !IsA(node, MaterialState))
		return NULL;
	while (IsA(node, SortState) || IsA(node, MaterialState))
		node = outerPlanState(node);
	return node;
}

/* Returns false if the node is not read ahead. */
static bool
filter_by_rows_ahead(PlanState *join, PlanState *node, const Place *place)
{
	const PlannedStmt *statement = join->state->es_plannedstmt;
	bool is_merge = IsA(join, MergeJoinState);
	Direction direction = {join, node != outerPlanState(join)};
	KlusterEffects effects;
	List *filters;

	/* The lookups of a subquery, and statements with changes, read nodes ahead for their own reasons. */
	if (node == NULL || place->repeats || join->subPlan != NIL || statement->commandType != CMD_SELECT ||
		statement->hasModifyingCTE)
		return false;
	effects = kluster_node_effects(node);
	if (effects.locks_rows || (effects.may_fail && place->is_partial))
		return false;
	direction.computes_all_keys = !is_merge && !place->is_partial && list_length(conditions_of(join)) == 1;
	filters = filters_of(&direction, node->plan->plan_rows * ROWS_FOR_A_KEY);
	if (filters != NIL)
		kluster_collect_keys(node, NULL, filters);
	return filters != NIL;
}

static void
filter_join(PlanState *join, const Place *place)
{
	Direction hashed = {join, true, list_length(conditions_of(join)) == 1, place->repeats};
	List *filters;

	/* It could count the rows, or tell their order. */
	if (kluster_node_effects(join).is_volatile || filter_by_rows_ahead(join, outerPlanState(join), place))
		return;
	if (IsA(join, MergeJoinState))
		(void) filter_by_rows_ahead(join, inner_rows_of((MergeJoinState *) join), place);
	else if ((filters = filters_of(&hashed, 0)) != NIL)
		kluster_collect_keys(outerPlanState(innerPlanState(join)), (HashJoinState *) join, filters);
}

static bool
is_among(const PlanState *node, const List *subqueries)
{
	const ListCell *cell;

	foreach(cell, subqueries)
		if (lfirst_node(SubPlanState, cell)->planstate == node)
			return true;
	return false;
}

static Place
place_of(PlanState *node, const Place *above)
{
	PlanState *parent = above->parent;
	bool is_looped =
		(IsA(parent, NestLoopState) || IsA(parent, RecursiveUnionState)) && node == innerPlanState(parent);
	Place place = *above;

	place.repeats |= is_looped || is_among(node, parent->subPlan);
	place.is_partial = is_among(node, parent->initPlan) || IsA(parent, LimitState) ||
					   IsA(parent, MergeJoinState) || (place.is_partial && !kluster_reads_all_first(parent));
	return place;
}

static bool
walk(PlanState *node, void *above)
{
	const PlanState *parent = ((Place *) above)->parent;
	Place place = parent == NULL ? *(Place *) above : place_of(node, above);

	check_stack_depth();
	if (parent != NULL && (is_among(node, parent->subPlan) || is_among(node, parent->initPlan)))
	{
		if (list_member_ptr(*place.visited, node))
			return false;
		*place.visited = lappend(*place.visited, node);
	}
	if (IsA(node, HashJoinState) || IsA(node, MergeJoinState))
		filter_join(node, &place);
	place.parent = node;
	return planstate_tree_walker(node, walk, &place);
}

void
kluster_start_key_filters(QueryDesc *query, int flags)
{
	List *visited = NIL;
	Place top = {.repeats = (flags & (EXEC_FLAG_REWIND | EXEC_FLAG_BACKWARD)) != 0, .visited = &visited};
	MemoryContext caller;

	if (list_length(query->plannedstmt->rtable) < 2 || !is_enabled ||
		((flags & EXEC_FLAG_EXPLAIN_ONLY) == 0 && kluster_scans_of(query->estate) == NIL))
		return;
	top.is_partial = kluster_may_stop_early(query);
	caller = MemoryContextSwitchTo(query->estate->es_query_cxt);
	(void) walk(query->planstate, &top);
	MemoryContextSwitchTo(caller);
}
