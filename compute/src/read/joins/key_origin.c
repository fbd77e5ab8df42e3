/*
 * key_origin.c: follows columns through the target lists of a plan.
 */
#include "postgres.h"

#include "read/joins/key_origin.h"

/* Reading a value of other forms can run the checks of a domain. */
static bool
is_plain(const KlusterCodec *codec)
{
	return codec != NULL && codec->mapped.form != KLUSTER_ARRAY && codec->mapped.form != KLUSTER_OPAQUE;
}

static KlusterScan *
field_of_scan(KlusterScan *scan, AttrNumber attribute, int *field)
{
	for (*field = 0; *field < scan->fields && scan->kinds[*field] == KLUSTER_ONE_FIELD; (*field)++)
		if (scan->attributes[*field] == attribute)
			return is_plain(scan->codecs[*field]) ? scan : NULL;
	return NULL;
}

static KlusterScan *
origin_of(PlanState *node, const Expr *expression, int *field)
{
	while (node != NULL && IsA(expression, Var) && ((const Var *) expression)->varattno > 0)
	{
		const Var *column = (const Var *) expression;

		if (kluster_scan_in(node) != NULL)
			return field_of_scan(kluster_scan_in(node), column->varattno, field);
		node = IsA(node, SubqueryScanState) ? ((SubqueryScanState *) node)->subplan
			   : column->varno == OUTER_VAR ? outerPlanState(node)
			   : column->varno == INNER_VAR ? innerPlanState(node)
											: NULL;
		if (node != NULL)
			expression = list_nth_node(TargetEntry, node->plan->targetlist, column->varattno - 1)->expr;
	}
	return NULL;
}

KlusterScan *
kluster_key_origin(PlanState *node, const List *expressions, List **fields)
{
	KlusterScan *origin = NULL;
	const ListCell *cell;

	foreach(cell, expressions)
	{
		int field = 0;
		KlusterScan *scan = origin_of(node, lfirst(cell), &field);

		if (scan == NULL || (origin != NULL && scan != origin))
			return NULL;
		origin = scan;
		*fields = lappend_int(*fields, field);
	}
	return origin;
}
