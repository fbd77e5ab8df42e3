/*
 * lookup_choice.c: finds the loop that gives a scan its parameters, and checks that nobody would notice its running ahead.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "nodes/nodeFuncs.h"

#include "base/quote.h"
#include "read/indexes/portions.h"
#include "read/indexes/route_text.h"
#include "read/joins/effects.h"
#include "read/joins/key_origin.h"
#include "read/joins/lookup_choice.h"

static bool
collect_parameters(Node *node, void *context)
{
	Bitmapset **found = context;

	if (node != NULL && IsA(node, Param) && ((Param *) node)->paramkind == PARAM_EXEC)
		*found = bms_add_member(*found, ((Param *) node)->paramid);
	return expression_tree_walker(node, collect_parameters, context);
}

Bitmapset *
kluster_parameters_in(Node *expression)
{
	Bitmapset *found = NULL;

	(void) collect_parameters(expression, &found);
	return found;
}

static bool
may_read_ahead(KlusterLoop *loop, const KlusterFindings *findings)
{
	KlusterEffects effects;

	if (loop->is_examined || loop->rows == NULL)
		return loop->rows != NULL;
	loop->is_examined = true;
	effects = kluster_reading_effects(loop->rows, loop->kind);
	loop->demand.may_fail = effects.may_fail;
	if (effects.is_volatile || (effects.locks_rows && loop->demand.is_partial) ||
		(effects.reads_local_table && findings->is_cursor))
		loop->rows = NULL;
	return loop->rows != NULL;
}

/* Are the rows of the scan just those of its text? A limit in the request can take the place of portions. */
static bool
is_plain(const KlusterScan *scan, const KlusterConsumer *use)
{
	const ForeignScan *plan = (ForeignScan *) scan->node->ss.ps.plan;
	const List *portions = list_nth(plan->fdw_private, KLUSTER_SCAN_PORTIONS);

	if (portions == NIL)
		return true;
	return use->bound != NULL && scan->candidates == NULL && plan->scan.plan.qual == NIL &&
		   (intVal(list_nth(portions, KLUSTER_PORTION_FLAGS)) & KLUSTER_PORTIONS_HAVE_PLACES) == 0 &&
		   *kluster_find_outside(scan->query->sql, KLUSTER_BETWEEN_RANGES) == '\0';
}

/* Otherwise its runs can share a request for their first portions. Above READ COMMITTED, two ranges are two statements. */
static bool
can_share_portions(const KlusterScan *scan, const KlusterConsumer *use)
{
	const List *portions =
		list_nth(((ForeignScan *) scan->node->ss.ps.plan)->fdw_private, KLUSTER_SCAN_PORTIONS);

	return (intVal(list_nth(portions, KLUSTER_PORTION_FLAGS)) & KLUSTER_PORTIONS_TO_LIMIT) != 0 &&
		   use->bound != NULL && scan->candidates == NULL && scan->order == NULL &&
		   !IsolationUsesXactSnapshot();
}

/* After an error for a key that may not be needed, the scan sends its statements itself. But a recorded read would fail again. */
static bool
may_fail_for_good(const KlusterScan *scan)
{
	return IsolationUsesXactSnapshot() &&
		   intVal(list_nth(((ForeignScan *) scan->node->ss.ps.plan)->fdw_private, KLUSTER_SCAN_MAY_FAIL));
}

/* Locks are taken ahead only if all of them would be taken anyway. With a snapshot, a SELECT locks row by row. */
static bool
may_ask_ahead(const KlusterScan *scan, const KlusterLoop *loop, const KlusterConsumer *use)
{
	bool needs_all =
		loop == use->loop && use->is_certain && !loop->demand.is_partial && !use->demand.is_partial;

	if (!is_plain(scan, use) && !can_share_portions(scan, use))
		return false;
	if (scan->access == KLUSTER_READ)
		return needs_all || !may_fail_for_good(scan);
	return needs_all && !(IsolationUsesXactSnapshot() &&
						  scan->node->ss.ps.state->es_plannedstmt->commandType == CMD_SELECT);
}

/* The expressions of a scan whose values differ from row to row. */
static List *
varying(List *expressions, const Bitmapset *parameters)
{
	List *found = NIL;
	ListCell *cell;

	foreach(cell, expressions)
		if (bms_overlap(kluster_parameters_in(lfirst(cell)), parameters))
			found = lappend(found, lfirst(cell));
	return found;
}

/* Can one of these parameters be the value of a subquery, which runs when it is first used? */
static bool
has_subquery_value(const Bitmapset *parameters, const KlusterLoop *loop)
{
	Bitmapset *rest = bms_copy(parameters);
	ListCell *cell;

	for (; loop != NULL; loop = loop->outer)
		foreach(cell, loop->parameters)
			rest = bms_del_member(rest, lfirst_int(cell));
	return !bms_is_empty(rest);
}

static List *
prunings_by(const KlusterConsumer *use, const Bitmapset *parameters)
{
	List *found = NIL;
	ListCell *cell;

	foreach(cell, use->prunings)
		if (bms_overlap(((KlusterPruning *) lfirst(cell))->state->execparamids, parameters) &&
			!has_subquery_value(((KlusterPruning *) lfirst(cell))->state->execparamids, use->loop))
			found = lappend(found, lfirst(cell));
	return found;
}

static void
give_lookups(KlusterScan *scan, const KlusterConsumer *use)
{
	bool has_filter = scan->node->ss.ps.plan->qual != NIL;
	KlusterLookups *lookups = kluster_make_lookups();

	lookups->has_portions = !is_plain(scan, use);
	lookups->uses_first_row = use->uses_first_row && !has_filter;
	lookups->limit = has_filter ? NULL : use->bound;
	lookups->partitions = use->partitions != NULL ? use->partitions : palloc0(sizeof(KlusterPartitions));
	lookups->partitions->scans = lappend(lookups->partitions->scans, scan);
	use->findings->scans = lappend(use->findings->scans, scan);
	scan->lookups = lookups;
}

/*
 * The planner keeps the inner rows of a nested loop only if it expects several outer ones. If it errs, the scan keeps them itself, from
 * its second run on.
 */
static void
keep_constant_rows(KlusterScan *scan, const KlusterConsumer *use)
{
	const Plan *plan = scan->node->ss.ps.plan;

	if (scan->lookups != NULL || !scan->repeats || scan->depends || scan->access != KLUSTER_READ ||
		!is_plain(scan, use) || may_fail_for_good(scan) ||
		plan->plan_rows * plan->plan_width > work_mem * 1024.0)
		return;
	give_lookups(scan, use);
	scan->lookups->pause = 1;
}

/* `values`: the expressions of the source's parameters. Returns false if the statements cannot be computed ahead. */
static bool
add_source(KlusterScan *scan, KlusterKeySource *source, List *values, const KlusterConsumer *use)
{
	ForeignScan *plan = (ForeignScan *) scan->node->ss.ps.plan;
	Bitmapset *parameters = NULL;
	KlusterEffects effects;
	List *computed;
	bool catches_errors;
	ListCell *cell;

	foreach(cell, source->parameters)
		parameters = bms_add_member(parameters, lfirst_int(cell));
	computed = list_concat(varying(plan->fdw_exprs, parameters), values);
	effects = kluster_expression_effects((Node *) computed);
	catches_errors = !kluster_expression_effects((Node *) plan->fdw_exprs).runs_code;
	if (effects.is_volatile || effects.runs_code || (effects.may_fail && !catches_errors) ||
		has_subquery_value(kluster_parameters_in((Node *) computed), use->loop))
		return false;
	if (catches_errors && !kluster_expression_effects((Node *) plan->scan.plan.qual).runs_code)
		source->prunings = prunings_by(use, parameters);
	source->values = ExecInitExprList(values, NULL);
	if (scan->lookups == NULL)
	{
		give_lookups(scan, use);
		scan->lookups->catches_errors = catches_errors;
		scan->lookups->may_ask_early = catches_errors && !scan->lookups->has_portions &&
									   !use->demand.is_partial && scan->access == KLUSTER_READ;
	}
	scan->lookups->sources = lappend(scan->lookups->sources, source);
	return true;
}

static Expr *
value_in(const KlusterLoop *loop, const Expr *expression)
{
	ListCell *number;
	ListCell *value;

	forboth(number, loop->parameters, value, loop->values)
		if (IsA(expression, Param) && ((const Param *) expression)->paramkind == PARAM_EXEC &&
			((const Param *) expression)->paramid == lfirst_int(number))
			return lfirst(value);
	return NULL;
}

/*
 * If a loop only passes on parameters of the next one, as a subquery in the filter of an inner scan does, its own rows all have the
 * same key. Returns the loop whose rows have the coming keys, and changes `values` to its expressions.
 */
static KlusterLoop *
loop_with_keys(KlusterLoop *loop, List **values, const KlusterFindings *findings)
{
	for (; loop->outer != NULL; loop = loop->outer)
	{
		List *outer_values = NIL;
		ListCell *cell;

		foreach(cell, *values)
			outer_values = lappend(outer_values, value_in(loop->outer, lfirst(cell)));
		if (list_member_ptr(outer_values, NULL) || !may_read_ahead(loop->outer, findings))
			break;
		*values = outer_values;
	}
	return loop;
}

void
kluster_choose_lookups(KlusterScan *scan, const KlusterConsumer *use)
{
	ForeignScan *plan = (ForeignScan *) scan->node->ss.ps.plan;
	Bitmapset *needed = kluster_parameters_in((Node *) plan->fdw_exprs);
	KlusterKeySource *source = palloc0(sizeof(KlusterKeySource));
	List *values = NIL;
	KlusterLoop *loop = use->loop;
	ListCell *number;
	ListCell *value;
	KlusterWish *wish;

	for (; loop != NULL; loop = loop->outer)
	{
		forboth(number, loop->parameters, value, loop->values)
			if (bms_is_member(lfirst_int(number), needed))
			{
				source->parameters = lappend_int(source->parameters, lfirst_int(number));
				values = lappend(values, lfirst(value));
			}
		if (values != NIL)
			break;
	}
	if (loop == NULL && use->loop != NULL)
		keep_constant_rows(scan, use);
	if (loop != NULL && scan->access == KLUSTER_READ)
		loop = loop_with_keys(loop, &values, use->findings);
	if (loop == NULL || !may_ask_ahead(scan, loop, use) || !may_read_ahead(loop, use->findings) ||
		!add_source(scan, source, values, use))
		return;
	if (scan->access == KLUSTER_READ)
		source->origin = kluster_key_origin(loop->node, values, &source->origin_fields);
	wish = palloc(sizeof(KlusterWish));
	*wish = (KlusterWish){source, loop};
	use->findings->wishes = lappend(use->findings->wishes, wish);
}
