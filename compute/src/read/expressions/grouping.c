/*
 * grouping.c: costs of groups on a shard. The factors are CPU times of MySQL 9, divided by that for reading a row.
 */
#include "postgres.h"

#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"

#include "read/expressions/grouping.h"
#include "read/expressions/term.h"
#include "read/partitions/spread.h"

#define KEY_WORK 0.7
#define TEXT_KEY_WORK 1.2
#define AGGREGATE_WORK 0.35
#define DISTINCT_WORK 1.5
#define DECIMAL_WORK 0.35

/* Below, the way makes no difference. Above, the files of a sort would be large beside a table of few groups. */
#define LEAST_SORTED 10000
#define MOST_SORTED 5000000

/* Longer keys would fill the sort buffer. */
#define SHORT_KEY 255

static bool
is_text(KlusterForm form)
{
	return form == KLUSTER_TEXT || form == KLUSTER_PADDED;
}

double
kluster_grouping_work(const KlusterRel *info)
{
	KlusterScope scope = {.own = info->own};
	double work = 0;
	ListCell *cell;

	foreach(cell, info->targets)
	{
		Expr *target = lfirst_node(TargetEntry, cell)->expr;
		KlusterTerm term = {0};

		if (IsA(target, Aggref) && kluster_aggregate_term(&scope, (Aggref *) target, &term))
			work += ((Aggref *) target)->aggdistinct != NIL ? DISTINCT_WORK : AGGREGATE_WORK;
		else if (list_member(info->groups, target) && kluster_term(&scope, target, &term))
			work += is_text(term.form) ? TEXT_KEY_WORK : KEY_WORK;
		work += term.decimal_operations * DECIMAL_WORK;
	}
	return work * info->below->rows;
}

/* The shard could then read the groups one after the other, which it does not when it is told to sort. */
static bool
may_have_index(const KlusterDeparse *deparse, Expr *key)
{
	KlusterStoredColumn column;

	while (IsA(key, RelabelType))
		key = ((RelabelType *) key)->arg;
	if (!IsA(key, Var))
		return false;
	column = kluster_stored_column(deparse, ((Var *) key)->varno, ((Var *) key)->varattno);
	return kluster_leads_index(column.table, column.number);
}

/* With keys of text, a sort needs a quarter less time than a temporary table. When this table outgrows its memory, it needs a quarter. */
bool
kluster_groups_by_sorting(const KlusterDeparse *deparse, const KlusterSelect *select)
{
	KlusterScope scope = {.own = deparse->own};
	double rows;
	bool has_text = false;
	ListCell *cell;

	if (select->groups == NIL || select->limit != NULL || !contain_agg_clause((Node *) select->targets))
		return false;
	rows = select->from->rows / kluster_units_of(kluster_rel(select->from));
	if (rows < LEAST_SORTED || rows > MOST_SORTED)
		return false;
	foreach(cell, select->groups)
	{
		KlusterTerm key;

		if (!kluster_term(&scope, lfirst(cell), &key) || may_have_index(deparse, lfirst(cell)))
			return false;
		has_text = has_text || is_text(key.form);
	}
	/* The sort keeps all columns with their keys. */
	foreach(cell,
			pull_var_clause((Node *) select->targets, PVC_RECURSE_AGGREGATES | PVC_RECURSE_PLACEHOLDERS))
	{
		KlusterTerm column = {0};

		if (!kluster_column_term(&scope, lfirst(cell), &column) ||
			(get_typlen(exprType(lfirst(cell))) == -1 && column.form != KLUSTER_DECIMAL &&
			 column.most > SHORT_KEY))
			return false;
	}
	return has_text;
}
