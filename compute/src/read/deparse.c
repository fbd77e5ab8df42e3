/*
 * deparse.c: builds SELECT statements.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "access/sysattr.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "read/deparse.h"
#include "base/quote.h"
#include "read/long_order.h"

void
kluster_append_table(StringInfo out, const KlusterTable *table)
{
	kluster_append_identifier(out, table->database);
	appendStringInfoChar(out, '.');
	kluster_append_identifier(out, table->table);
}

void
kluster_append_alias(StringInfo out, Index table)
{
	appendStringInfo(out, "r%u", table);
}

static void
deparse_from(KlusterDeparse *deparse, RelOptInfo *from)
{
	KlusterRel *rel = kluster_rel(from);
	StringInfo sql = &deparse->out->sql;

	if (rel->table != NULL)
	{
		kluster_append_table(sql, rel->table);
		appendStringInfoString(sql, " AS ");
		kluster_append_alias(sql, from->relid);
		return;
	}
	appendStringInfoChar(sql, '(');
	deparse_from(deparse, rel->outer);
	appendStringInfoString(sql, rel->is_left ? " LEFT JOIN " : " INNER JOIN ");
	deparse_from(deparse, rel->inner);
	if (rel->is_left)
	{
		kluster_deparse_conditions(deparse, " ON ", rel->on);
		if (rel->on == NIL)
			appendStringInfoString(sql, " ON TRUE");
	}
	appendStringInfoChar(sql, ')');
}

static bool
is_never_null(PlannerInfo *root, RelOptInfo *rel, Expr *expression)
{
	Var *column = (Var *) expression;
	HeapTuple tuple;
	bool not_null;

	/* In a join, any column of the inner side can be NULL. */
	if (kluster_rel(rel)->table == NULL || !IsA(expression, Var) || column->varattno <= 0)
		return false;
	tuple = SearchSysCache2(ATTNUM, ObjectIdGetDatum(planner_rt_fetch(column->varno, root)->relid),
							Int16GetDatum(column->varattno));
	if (!HeapTupleIsValid(tuple))
		return false;
	not_null = ((Form_pg_attribute) GETSTRUCT(tuple))->attnotnull;
	ReleaseSysCache(tuple);
	return not_null;
}

/* In MySQL, NULLs are the smallest values. In PostgreSQL, the pathkey determines their position. */
static void
deparse_sort_key(KlusterDeparse *deparse, RelOptInfo *rel, PathKey *pathkey)
{
	Expr *expression = kluster_sort_expression(rel, pathkey);
	bool descending = kluster_is_descending(pathkey);
	StringInfo sql = &deparse->out->sql;

	if (pathkey->pk_nulls_first == descending && !is_never_null(deparse->root, rel, expression))
	{
		kluster_deparse_stored(deparse, expression);
		appendStringInfoString(sql, descending ? " IS NULL DESC, " : " IS NULL, ");
	}
	kluster_deparse_stored(deparse, expression);
	if (descending)
		appendStringInfoString(sql, " DESC");
}

static void
deparse_order(KlusterDeparse *deparse, const KlusterSelect *select)
{
	ListCell *cell;

	foreach(cell, select->pathkeys)
	{
		appendStringInfoString(&deparse->out->sql, foreach_current_index(cell) == 0 ? " ORDER BY " : ", ");
		deparse_sort_key(deparse, select->ordered, lfirst(cell));
	}
}

static void
deparse_limit(KlusterDeparse *deparse, const KlusterLimit *limit)
{
	StringInfo sql = &deparse->out->sql;
	Const *count = (Const *) limit->count;
	Const *offset = (Const *) limit->offset;

	/* MySQL has no OFFSET without LIMIT, so the largest number means no limit. */
	if (count == NULL || count->constisnull)
		appendStringInfoString(sql, " LIMIT 18446744073709551615");
	else
		appendStringInfo(sql, " LIMIT " INT64_FORMAT, DatumGetInt64(count->constvalue));
	if (offset != NULL && !offset->constisnull)
		appendStringInfo(sql, " OFFSET " INT64_FORMAT, DatumGetInt64(offset->constvalue));
}

static void
deparse_list(KlusterDeparse *deparse, const char *prefix, List *expressions,
			 void (*deparse_one)(KlusterDeparse *deparse, Expr *expression))
{
	ListCell *cell;

	foreach(cell, expressions)
	{
		appendStringInfoString(&deparse->out->sql, foreach_current_index(cell) == 0 ? prefix : ", ");
		deparse_one(deparse, lfirst(cell));
	}
}

static bool
may_be_long(const Expr *expression)
{
	Oid type = getBaseType(exprType((const Node *) expression));

	return type == TEXTOID || type == VARCHAROID || type == BPCHAROID || type == BYTEAOID;
}

static bool
sorts_by_long_value(const KlusterSelect *select)
{
	ListCell *cell;

	foreach(cell, select->groups)
		if (may_be_long(lfirst(cell)))
			return true;
	foreach(cell, select->pathkeys)
		if (may_be_long(kluster_sort_expression(select->ordered, lfirst(cell))))
			return true;
	return false;
}

/*
 * MySQL fails if a row does not fit into the sort buffer. It has the whole keys there, also those of groups, and JSON
 * values. Only as much of the buffer is allocated as the rows need. Sorts by text are common, so they get less.
 */
static const char *
select_keyword(const KlusterSelect *select)
{
	ListCell *cell;

	foreach(cell, select->pathkeys == NIL ? NIL : select->targets)
		if (type_is_array_domain(exprType(lfirst(cell))))
			return "SELECT /*+ SET_VAR(sort_buffer_size = 256M) */ ";
	return sorts_by_long_value(select) ? "SELECT /*+ SET_VAR(sort_buffer_size = 32M) */ " : "SELECT ";
}

void
kluster_deparse_select(KlusterDeparse *deparse, const KlusterSelect *select)
{
	StringInfo sql = &deparse->out->sql;

	deparse_list(deparse, select_keyword(select), select->targets, kluster_deparse_expression);
	if (select->targets == NIL)
		appendStringInfoString(sql, "SELECT 1");
	kluster_deparse_order_field(deparse, select);
	appendStringInfoString(sql, " FROM ");
	deparse_from(deparse, select->from);
	kluster_deparse_conditions(deparse, " WHERE ", select->where);
	deparse_list(deparse, " GROUP BY ", select->groups, kluster_deparse_stored);
	deparse_order(deparse, select);
	if (select->limit != NULL)
		deparse_limit(deparse, select->limit);
	if (select->locking != NULL)
		appendStringInfoString(sql, select->locking);
}
