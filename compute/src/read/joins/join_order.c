/*
 * join_order.c: reads the order from the best sides of each join.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "optimizer/restrictinfo.h"
#include "parser/parsetree.h"
#include "utils/syscache.h"

#include "read/deparse.h"
#include "read/joins/join_order.h"
#include "read/partitions/spread.h"

/* Of one statement, in rows. With less, a wrong order costs little, and the shard knows the rows for the actual values. */
#define LEAST_WORK 5000

/* In kB; MySQL's default. */
#define LEAST_BUFFER 256

typedef struct Order
{
	StringInfoData tables;
	StringInfoData hashed;
	bool hashes;
} Order;

static List *
columns_of_conditions(RelOptInfo *join)
{
	return pull_var_clause((Node *) extract_actual_clauses(kluster_rel(join)->remote, false),
						   PVC_RECURSE_PLACEHOLDERS);
}

static bool
has_statistics(PlannerInfo *root, RelOptInfo *join)
{
	ListCell *cell;

	foreach(cell, columns_of_conditions(join))
	{
		const Var *column = lfirst_node(Var, cell);
		const RangeTblEntry *table = planner_rt_fetch(column->varno, root);

		if (!SearchSysCacheExists3(STATRELATTINH, ObjectIdGetDatum(table->relid),
								   Int16GetDatum(column->varattno), BoolGetDatum(table->inh)))
			return false;
	}
	return true;
}

static void
add_tables(Order *order, RelOptInfo *rel)
{
	const KlusterRel *info = kluster_rel(rel);

	if (info->table != NULL)
	{
		appendStringInfoString(&order->tables, order->tables.len == 0 ? "" : ", ");
		kluster_append_alias(&order->tables, rel->relid);
		return;
	}
	add_tables(order, info->best_outer);
	if (!bms_overlap(info->best_inner->relids, info->own))
		return;
	add_tables(order, info->best_inner);
	order->hashes = order->hashes || info->method != KLUSTER_PROBING;
	if (info->method != KLUSTER_HASHING_DESPITE_INDEX)
		return;
	appendStringInfoString(&order->hashed, " NO_JOIN_INDEX(");
	kluster_append_alias(&order->hashed, info->best_inner->relid);
	appendStringInfoChar(&order->hashed, ')');
}

/* Rows that do not fit into the buffer of a hash join go to the disk. Only as much of it is allocated as they need. */
char *
kluster_join_order_hint(PlannerInfo *root, RelOptInfo *join)
{
	const KlusterRel *info = kluster_rel(join);
	Order order = {0};

	if (info->table != NULL || bms_membership(info->own) != BMS_MULTIPLE ||
		info->scanned < (double) LEAST_WORK * kluster_units_of(info) || !has_statistics(root, join))
		return NULL;
	initStringInfo(&order.tables);
	initStringInfo(&order.hashed);
	add_tables(&order, join);
	if (order.hashes)
		appendStringInfo(&order.hashed, " SET_VAR(join_buffer_size = %dK)", Max(work_mem, LEAST_BUFFER));
	return psprintf("JOIN_ORDER(%s)%s", order.tables.data, order.hashed.data);
}

List *
kluster_columns_before(RelOptInfo *join, const RelOptInfo *tested)
{
	const KlusterRel *info = kluster_rel(join);
	List *columns = NIL;
	Relids tables;
	ListCell *cell;

	while (info->table == NULL && info->best_inner != tested)
		info = kluster_rel(info->best_outer);
	if (info->table != NULL || bms_membership(info->own) != BMS_MULTIPLE)
		return NIL;
	tables = bms_copy(info->own);
	foreach(cell, columns_of_conditions(join))
		if (bms_is_member(lfirst_node(Var, cell)->varno, tables))
		{
			tables = bms_del_member(tables, lfirst_node(Var, cell)->varno);
			columns = lappend(columns, lfirst(cell));
		}
	return columns;
}
