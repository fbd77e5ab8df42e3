/*
 * key_column.c: notes the columns during planning, and looks up what the catalogs know about them.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/sysattr.h"
#include "catalog/partition.h"
#include "catalog/pg_statistic.h"
#include "nodes/makefuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/syscache.h"

#include "read/joins/effects.h"
#include "read/joins/key_column.h"
#include "read/partitions/spread.h"

typedef enum ColumnItem
{
	ITEM_ATTRIBUTE,
	ITEM_TEXT,
	ITEM_RELID,
	ITEM_NUMBER,
	ITEM_TUPLES
} ColumnItem;

static List *
plan_column(const KlusterDeparse *deparse, Var *column, int attribute)
{
	const RangeTblEntry *entry = planner_rt_fetch(column->varno, deparse->root);
	const KlusterPartition *partition = kluster_partition_in(deparse->unit, column->varno);
	const RelOptInfo *table =
		partition != NULL ? partition->rel : find_base_rel(deparse->root, column->varno);
	KlusterStoredColumn stored = kluster_stored_column(deparse, column->varno, column->varattno);
	KlusterDeparse alone = *deparse;
	KlusterText text;

	if (entry->rtekind != RTE_RELATION)
		return NIL;
	kluster_text_init(&text);
	alone.out = &text;
	kluster_deparse_stored(&alone, (Expr *) column);
	return list_make5(makeInteger(attribute), makeString(pstrdup(text.sql.data)),
					  makeInteger((int) stored.table), makeInteger(stored.number),
					  makeInteger((int) Min(table->tuples, PG_INT32_MAX)));
}

List *
kluster_plan_key_columns(const KlusterDeparse *deparse, const KlusterSelect *select, const Path *path,
						 const List *attributes)
{
	const PlannerInfo *root = deparse->root;
	List *columns = NIL;
	const ListCell *target;
	const ListCell *attribute;

	/* A limit or a window would count other rows. */
	if ((root->parent_root == NULL && bms_membership(root->all_baserels) != BMS_MULTIPLE) || path->rows < 2 ||
		path->param_info != NULL || select->limit != NULL ||
		contain_window_function((Node *) select->targets))
		return NIL;
	forboth(target, select->targets, attribute, attributes)
	{
		Var *column = lfirst(target);
		List *item = IsA(column, Var) && column->varattno > 0 && bms_is_member(column->varno, deparse->own)
						 ? plan_column(deparse, column, lfirst_int(attribute))
						 : NIL;

		if (item != NIL)
			columns = lappend(columns, item);
	}
	return columns;
}

bool
kluster_find_key_column(const ForeignScan *plan, AttrNumber attribute, KlusterKeyColumn *column)
{
	ListCell *cell;

	foreach(cell, (List *) list_nth(plan->fdw_private, KLUSTER_SCAN_KEY_COLUMNS))
	{
		const List *item = lfirst(cell);

		if (intVal(list_nth(item, ITEM_ATTRIBUTE)) != attribute)
			continue;
		*column = (KlusterKeyColumn){
			.text = strVal(list_nth(item, ITEM_TEXT)),
			.relid = (Oid) intVal(list_nth(item, ITEM_RELID)),
			.number = (AttrNumber) intVal(list_nth(item, ITEM_NUMBER)),
			.tuples = intVal(list_nth(item, ITEM_TUPLES)),
		};
		return true;
	}
	return false;
}

/* Like pg_statistic: a share of the rows if it is negative, and 0 if it is not known. */
static double
distinct_in(Oid relid, AttrNumber number, bool with_partitions)
{
	HeapTuple tuple = SearchSysCache3(STATRELATTINH, ObjectIdGetDatum(relid), Int16GetDatum(number),
									  BoolGetDatum(with_partitions));
	double distinct;

	if (!HeapTupleIsValid(tuple))
		return 0;
	distinct = ((Form_pg_statistic) GETSTRUCT(tuple))->stadistinct;
	ReleaseSysCache(tuple);
	return distinct;
}

/* Without statistics all values count as different, because a needless filter costs less than a missing one. */
static double
values_among(double distinct, double tuples)
{
	return Max(1, distinct > 0 ? distinct : distinct < 0 ? -distinct * tuples : tuples);
}

double
kluster_values_of_column(const KlusterKeyColumn *column)
{
	return values_among(distinct_in(column->relid, column->number, false), column->tuples);
}

double
kluster_values_of_all_partitions(const KlusterKeyColumn *column, int partitions)
{
	double distinct = 0;

	if (get_rel_relispartition(column->relid))
	{
		Oid parent = get_partition_parent(column->relid, true);

		while (get_rel_relispartition(parent))
			parent = get_partition_parent(parent, true);
		distinct =
			distinct_in(parent, get_attnum(parent, get_attname(column->relid, column->number, false)), true);
	}
	if (distinct == 0)
		distinct = distinct_in(column->relid, column->number, false);
	return Max(values_among(distinct, column->tuples * partitions), kluster_values_of_column(column));
}

/* They are computed for values that no row of the table may have. So they must accept all. */
List *
kluster_bounds_of_column(const KlusterKeyColumn *column)
{
	Bitmapset *wanted = bms_make_singleton(column->number - FirstLowInvalidHeapAttributeNumber);
	List *bounds = NIL;
	ListCell *cell;

	foreach(cell, make_ands_implicit(get_partition_qual_relid(column->relid)))
	{
		KlusterEffects effects = kluster_expression_effects(lfirst(cell));
		Bitmapset *used = NULL;

		pull_varattnos(lfirst(cell), 1, &used);
		if (bms_equal(used, wanted) && !effects.may_fail && !effects.runs_code)
			bounds = lappend(bounds, lfirst(cell));
	}
	return bounds;
}
