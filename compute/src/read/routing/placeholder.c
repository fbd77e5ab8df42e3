/*
 * placeholder.c: makes placeholders, and chooses the plans that take their place.
 */
#include "postgres.h"

#include "nodes/extensible.h"
#include "optimizer/optimizer.h"
#include "utils/float.h"
#include "utils/memutils.h"
#include "utils/plancache.h"

#include "read/relation.h"
#include "read/routing/kept_plans.h"
#include "read/routing/placeholder.h"
#include "read/routing/routing.h"

/* As in PostgreSQL: so many custom plans show what a generic one may cost. */
#define FIRST_CUSTOM_PLANS 5

/* What the planner is called with. */
typedef struct Planning
{
	Query *query;
	const char *text;
	int options;
	planner_hook_type planner;
} Planning;

static Node *
refuse_execution(CustomScan *plan)
{
	elog(ERROR, "the partitions of this plan were not chosen");
}

static const CustomScanMethods methods = {"Partitions by parameters", refuse_execution};

/* PostgreSQL locks the tables of a plan before it runs. They may be more than those that it knows, because of policies. */
static void
add_tables(PlannedStmt *planned, const Query *query)
{
	ListCell *cell;

	foreach(cell, query->rtable)
	{
		const RangeTblEntry *entry = lfirst(cell);
		RangeTblEntry *locked;

		if (!OidIsValid(entry->relid))
			continue;
		locked = makeNode(RangeTblEntry);
		locked->rtekind = RTE_RELATION;
		locked->relid = entry->relid;
		locked->relkind = entry->relkind;
		locked->rellockmode = Max(entry->rellockmode, AccessShareLock);
		planned->rtable = lappend(planned->rtable, locked);
	}

	/* Tells that the statement does not only read. */
	if (query->rowMarks != NIL)
		planned->rowMarks = list_make1(makeNode(PlanRowMark));
}

/* It has all that portals, SPI and the plan cache read before they start the executor. */
static PlannedStmt *
make_placeholder(Query *query, int options)
{
	PlannedStmt *planned = makeNode(PlannedStmt);
	CustomScan *node = makeNode(CustomScan);
	ListCell *cell;

	node->methods = &methods;
	node->custom_private = list_make2(query, makeInteger(options));
	node->scan.plan.targetlist = query->commandType == CMD_SELECT ? query->targetList : query->returningList;
	planned->planTree = &node->scan.plan;
	planned->commandType = query->commandType;
	planned->queryId = query->queryId;
	planned->hasReturning = query->returningList != NIL;
	planned->canSetTag = query->canSetTag;
	planned->stmt_location = query->stmt_location;
	planned->stmt_len = query->stmt_len;
	foreach(cell, kluster_queries_in(query))
		add_tables(planned, lfirst(cell));
	extract_query_dependencies((Node *) query, &planned->relationOids, &planned->invalItems,
							   &planned->dependsOnRole);
	return planned;
}

/* Changes the query. `routing`: NULL for a plan with the partitioned tables. */
static PlannedStmt *
plan(const Planning *planning, Query *query, const KlusterRouting *routing, ParamListInfo parameters)
{
	Index root = routing == NULL ? 0 : kluster_name_partitions(query, routing);
	PlannedStmt *planned = planning->planner(query, planning->text, planning->options, parameters);

	kluster_set_root(planned, root);
	return planned;
}

PlannedStmt *
kluster_plan_routed(Query *query, const char *text, int options, ParamListInfo parameters,
					planner_hook_type planner)
{
	Planning planning = {query, text, options, planner};
	KlusterRouting routing = kluster_find_partitions(query, &(KlusterParameters){parameters, false});

	if (!kluster_can_name_partitions(query, &routing))
		return plan(&planning, query, NULL, parameters);
	if (routing.confinement == KLUSTER_CONFINED)
		return plan(&planning, query, &routing, parameters);

	/* Whether a cursor can go back is read from its plan. */
	if ((options & (CURSOR_OPT_FAST_PLAN | CURSOR_OPT_SCROLL)) != 0)
		return plan(&planning, query, NULL, parameters);
	return make_placeholder(query, options);
}

/* Not so for the arguments of SQL functions. */
static bool
planner_uses_values(ParamListInfo parameters)
{
	return plan_cache_mode != PLAN_CACHE_MODE_FORCE_GENERIC_PLAN && parameters != NULL &&
		   parameters->numParams > 0 &&
		   (parameters->paramFetch != NULL || (parameters->params[0].pflags & PARAM_FLAG_CONST) != 0);
}

/* As PostgreSQL estimates it. */
static Cost
planning_cost(const List *tables)
{
	return 1000.0 * cpu_operator_cost * (list_length(tables) + 1);
}

/* Until custom plans have shown their costs, a generic one must beat the least that they can have: their planning and a round trip. */
static Cost
limit_for_generic(const Planning *planning, const KlusterCustomCosts *costs)
{
	Path empty;

	if (costs->plans >= FIRST_CUSTOM_PLANS)
		return costs->total / costs->plans;
	kluster_cost(&empty, 0, 0);
	return empty.total_cost + planning_cost(planning->query->rtable);
}

static PlannedStmt *
custom_plan(const Planning *planning, KlusterCustomCosts *costs, const KlusterRouting *routing,
			ParamListInfo parameters)
{
	PlannedStmt *planned = plan(planning, copyObject(planning->query), routing, parameters);

	costs->plans++;
	costs->total += planned->planTree->total_cost + planning_cost(planned->rtable);
	return planned;
}

/* NULL if the partitions cannot be named. */
static PlannedStmt *
choose_plan(const Planning *planning, KlusterPlans *plans, const KlusterRouting *routing,
			ParamListInfo parameters)
{
	KlusterCustomCosts *costs = routing == NULL ? &plans->unrouted : &plans->routed;
	const List *partitions = routing == NULL ? NIL : routing->partitions;
	bool has_choice = planner_uses_values(parameters);
	bool tries_generic = !has_choice || routing != NULL || costs->plans >= FIRST_CUSTOM_PLANS;
	Cost limit = has_choice ? limit_for_generic(planning, costs) : get_float8_infinity();
	PlannedStmt *generic = tries_generic ? kluster_use_kept_plan(plans, partitions, limit) : NULL;

	if (generic != NULL && generic->planTree->total_cost < limit)
		return generic;
	if (routing != NULL && !kluster_can_name_partitions(planning->query, routing))
		return NULL;
	if (generic == NULL && tries_generic)
	{
		generic = plan(planning, copyObject(planning->query), routing, NULL);
		kluster_keep_plan(plans, partitions, generic);
		if (generic->planTree->total_cost < limit)
			return generic;
	}
	return custom_plan(planning, costs, routing, parameters);
}

static PlannedStmt *
plan_for_values(const Planning *planning, KlusterPlans *plans, ParamListInfo parameters)
{
	KlusterRouting routing = kluster_find_partitions(planning->query, &(KlusterParameters){parameters, true});
	PlannedStmt *planned =
		routing.confinement == KLUSTER_CONFINED ? choose_plan(planning, plans, &routing, parameters) : NULL;

	return planned != NULL ? planned : choose_plan(planning, plans, NULL, parameters);
}

MemoryContext
kluster_exchange_placeholder(QueryDesc *execution, planner_hook_type planner)
{
	const CustomScan *node = (CustomScan *) execution->plannedstmt->planTree;
	Planning planning = {.text = execution->sourceText, .planner = planner};
	MemoryContext context;
	MemoryContext caller;

	if (!IsA(node, CustomScan) || node->methods != &methods)
		return NULL;
	planning.query = linitial(node->custom_private);
	planning.options = intVal(lsecond(node->custom_private));
	context = AllocSetContextCreate(CurrentMemoryContext, "kluster routing", ALLOCSET_DEFAULT_SIZES);
	caller = MemoryContextSwitchTo(context);
	execution->plannedstmt =
		plan_for_values(&planning, kluster_plans_of(execution->plannedstmt), execution->params);
	MemoryContextSwitchTo(caller);
	return context;
}
