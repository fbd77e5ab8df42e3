/*
 * risk.c: looks at the functions of a value, and of the subqueries whose results it uses.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/transam.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "tcop/pquery.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "read/expressions/expression_effects.h"
#include "read/expressions/risk.h"
#include "read/shippable.h"

bool kluster_plans_cursor = false;

typedef struct Survey
{
	PlannerInfo *root; /* of the query level at hand */
	Index depth;	   /* of the subqueries around the node at hand, since that level */
	bool is_in_subquery;
	bool may_fail;
	bool runs_code;
	bool keeps_resources; /* until the statement ends, so no subtransaction may own them */
	bool is_entangled;	  /* with the rest of the statement, which could not go on after its error */
	bool has_effect;
	List *with_queries; /* CommonTableExprs that were looked at */
} Survey;

/* Volatile functions whose calls nobody notices. */
static bool
only_varies(Oid function)
{
	static const char *const names[] = {"random", "clock_timestamp", "gen_random_uuid", "currval", "lastval"};

	for (size_t i = 0; function < FirstGenbkiObjectId && i < lengthof(names); i++)
		if (strcmp(get_func_name(function), names[i]) == 0)
			return true;
	return false;
}

static bool
note_function(Oid function, void *context)
{
	Survey *survey = context;
	KlusterEffects effects = kluster_function_effects(function);

	survey->may_fail |= effects.may_fail;
	survey->runs_code |= effects.runs_code;
	survey->has_effect |= effects.is_volatile && !only_varies(function);
	return false;
}

static bool note_node(Node *node, void *context);

/* A WITH query runs when it is first read, unless it changes rows. A hidden one of the same name counts too. */
static void
note_with_query(Survey *survey, const char *name)
{
	ListCell *cell;

	survey->is_entangled = true;
	for (PlannerInfo *level = survey->root; level != NULL; level = level->parent_root)
		foreach(cell, level->parse->cteList)
		{
			CommonTableExpr *with = lfirst(cell);

			if (strcmp(with->ctename, name) != 0 || list_member_ptr(survey->with_queries, with) ||
				castNode(Query, with->ctequery)->commandType != CMD_SELECT)
				continue;
			survey->with_queries = lappend(survey->with_queries, with);
			(void) note_node(with->ctequery, survey);
		}
}

static void
note_query(Survey *survey, Query *query)
{
	ListCell *cell;

	survey->may_fail = true;
	survey->is_entangled |= query->rowMarks != NIL;
	foreach(cell, query->rtable)
	{
		survey->keeps_resources |= lfirst_node(RangeTblEntry, cell)->rtekind != RTE_RESULT;
		if (lfirst_node(RangeTblEntry, cell)->rtekind == RTE_CTE)
			note_with_query(survey, lfirst_node(RangeTblEntry, cell)->ctename);
	}
	survey->keeps_resources |= query->hasTargetSRFs;
	(void) query_tree_walker(query, note_node, survey, 0);
}

static void
note_subquery(Survey *survey, const SubPlan *call)
{
	Survey outer = *survey;

	survey->root = list_nth(outer.root->glob->subroots, call->plan_id - 1);
	survey->depth = 0;
	survey->is_in_subquery = true;
	note_query(survey, survey->root->parse);
	/* The planner has moved the columns of UNION ALL there. */
	(void) note_node((Node *) survey->root->append_rel_list, survey);
	survey->root = outer.root;
	survey->depth = outer.depth;
	survey->is_in_subquery = outer.is_in_subquery;
}

/* It is the result of a subquery that runs when it is first used, or a column of an outer row. */
static void
note_parameter(Survey *survey, const Param *parameter)
{
	ListCell *cell;

	for (PlannerInfo *level = survey->root; level != NULL; level = level->parent_root)
	{
		foreach(cell, level->init_plans)
			if (list_member_int(lfirst_node(SubPlan, cell)->setParam, parameter->paramid))
			{
				note_subquery(survey, lfirst(cell));
				return;
			}
		survey->is_entangled |= survey->is_in_subquery;
	}
}

static bool
note_node(Node *node, void *context)
{
	Survey *survey = context;

	if (node == NULL)
		return false;
	switch (nodeTag(node))
	{
		case T_Query:
			survey->depth++;
			note_query(survey, (Query *) node);
			survey->depth--;
			return false;
		case T_Var:
			survey->is_entangled |= ((Var *) node)->varlevelsup > survey->depth;
			break;
		case T_Param:
			if (((Param *) node)->paramkind == PARAM_EXEC)
				note_parameter(survey, (Param *) node);
			break;
		case T_SubPlan:
			note_subquery(survey, (SubPlan *) node);
			break;
		case T_ArrayExpr:
			survey->may_fail |= ((ArrayExpr *) node)->multidims;
			break;
		case T_Aggref:
			survey->runs_code |= ((Aggref *) node)->aggfnoid >= FirstNormalObjectId;
			break;
		case T_WindowFunc:
			survey->runs_code |= ((WindowFunc *) node)->winfnoid >= FirstNormalObjectId;
			break;
		case T_CoerceToDomain:
		case T_XmlExpr:
		case T_TableFunc:
			survey->runs_code = survey->may_fail = true;
			break;
		default:
			break;
	}
	(void) check_functions_in_node(node, note_function, survey);
	return expression_tree_walker(node, note_node, survey);
}

KlusterRisk
kluster_risk_of(PlannerInfo *root, Expr *value)
{
	Survey survey = {.root = root};

	(void) note_node((Node *) value, &survey);
	if (survey.has_effect)
		return KLUSTER_EFFECT;
	if (!survey.may_fail)
		return KLUSTER_NO_RISK;
	if (survey.is_entangled || (survey.runs_code && survey.keeps_resources))
		return KLUSTER_UNCAUGHT_ERROR;
	return survey.runs_code ? KLUSTER_ERROR_IN_CODE : KLUSTER_CLEAN_ERROR;
}

typedef struct Values
{
	PlannerInfo *root;
	Relids own;
	bool is_optional; /* the node at hand: some rows do without it */
	KlusterRisk risk;
	KlusterRisk optional_risk;
} Values;

static bool
note_values(Node *node, void *context)
{
	Values *values = context;
	bool was_optional = values->is_optional;

	if (node == NULL || IsA(node, Var) || IsA(node, Const))
		return false;
	if (!IsA(node, List) && kluster_is_value(values->own, (Expr *) node))
	{
		KlusterRisk risk = kluster_risk_of(values->root, (Expr *) node);

		values->risk = Max(values->risk, risk);
		if (was_optional)
			values->optional_risk = Max(values->optional_risk, risk);
		return false;
	}
	values->is_optional |= is_andclause(node) || is_orclause(node) || IsA(node, CaseExpr) ||
						   IsA(node, CoalesceExpr) || IsA(node, RowCompareExpr);
	(void) expression_tree_walker(node, note_values, values);
	values->is_optional = was_optional;
	return false;
}

KlusterRisk
kluster_risk_in(PlannerInfo *root, Relids own, Node *expression)
{
	Values values = {root, own};

	(void) note_values(expression, &values);
	return values.risk;
}

static bool
is_indexed_column(PlannerInfo *root, Relids own, Node *node)
{
	const Var *column = (Var *) (IsA(node, RelabelType) ? (Node *) ((RelabelType *) node)->arg : node);
	Relation table;
	bool found = false;
	ListCell *cell;

	if (!IsA(column, Var) || !bms_is_member(column->varno, own))
		return false;
	table = table_open(planner_rt_fetch(column->varno, root)->relid, NoLock);
	foreach(cell, RelationGetIndexList(table))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		for (int i = 0; i < index->rd_index->indnkeyatts; i++)
			found = found || index->rd_index->indkey.values[i] == column->varattno;
		index_close(index, AccessShareLock);
	}
	table_close(table, NoLock);
	return found;
}

bool
kluster_is_index_search(PlannerInfo *root, Relids own, Expr *condition)
{
	List *sides = NIL;

	if (IsA(condition, OpExpr) && strcmp(get_opname(((OpExpr *) condition)->opno), "<>") != 0)
		sides = ((OpExpr *) condition)->args;
	else if (IsA(condition, ScalarArrayOpExpr) && ((ScalarArrayOpExpr *) condition)->useOr)
		sides = ((ScalarArrayOpExpr *) condition)->args;
	else if (IsA(condition, RowCompareExpr))
		sides = list_make2(linitial(((RowCompareExpr *) condition)->largs),
						   linitial(((RowCompareExpr *) condition)->rargs));
	for (int i = 0; list_length(sides) == 2 && i < 2; i++)
		if (kluster_is_value(own, list_nth(sides, 1 - i)) && is_indexed_column(root, own, list_nth(sides, i)))
			return true;
	return false;
}

bool
kluster_would_delay_cursor(PlannerInfo *root, Relids own, Expr *condition)
{
	return kluster_plans_cursor && root->glob->subplans != NIL && ActivePortal != NULL &&
		   ActivePortal->commandTag == CMDTAG_DECLARE_CURSOR &&
		   kluster_risk_in(root, own, (Node *) condition) == KLUSTER_EFFECT;
}

/* PostgreSQL does not promise an order of conditions. So one may fail by a value that it needs for every row. */
bool
kluster_may_compute_early(PlannerInfo *root, Relids own, Expr *condition)
{
	Values values = {root, own};

	/* Both risks need a subquery. */
	if (root->glob->subplans == NIL)
		return true;
	(void) note_values((Node *) condition, &values);
	if (kluster_would_delay_cursor(root, own, condition))
		return false;
	return (values.risk < KLUSTER_EFFECT && values.optional_risk < KLUSTER_UNCAUGHT_ERROR) ||
		   kluster_is_index_search(root, own, condition);
}
