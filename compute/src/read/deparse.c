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

#include "base/compat.h"
#include "read/deparse.h"
#include "base/quote.h"
#include "read/expressions/grouping.h"
#include "read/joins/join_order.h"
#include "read/long_order.h"
#include "read/partitions/spread.h"
#include "read/shippable.h"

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

KlusterStoredColumn
kluster_stored_column(const KlusterDeparse *deparse, Index table, AttrNumber attribute)
{
	const KlusterPartition *partition = kluster_partition_in(deparse->unit, table);

	if (partition == NULL)
		return (KlusterStoredColumn){planner_rt_fetch(table, deparse->root)->relid, attribute};
	return (KlusterStoredColumn){planner_rt_fetch(partition->rel->relid, deparse->root)->relid,
								 attribute < 0
									 ? attribute
									 : kluster_partition_column(deparse->root, partition, attribute)};
}

static void deparse_from(KlusterDeparse *deparse, RelOptInfo *from);

static List *
outer_join_conditions(RelOptInfo *from)
{
	const KlusterRel *rel = kluster_rel(from);

	if (rel->table != NULL)
		return NIL;
	if (rel->type == JOIN_SEMI || rel->type == JOIN_ANTI)
		return outer_join_conditions(rel->outer);
	return list_concat(list_concat(outer_join_conditions(rel->outer), outer_join_conditions(rel->inner)),
					   rel->type == JOIN_LEFT ? rel->on : NIL);
}

/* MySQL would check a condition in an index, and so before the others, which may be there to keep it from failing. */
static char *
pushdown_hints(const KlusterDeparse *deparse, RelOptInfo *from, const List *where)
{
	const List *conditions = list_concat(outer_join_conditions(from), where);
	StringInfo hints = makeStringInfo();
	Relids tables = NULL;
	const ListCell *cell;

	foreach(cell, list_length(conditions) > 1 ? conditions : NIL)
	{
		Expr *condition =
			IsA(lfirst(cell), RestrictInfo) ? lfirst_node(RestrictInfo, cell)->clause : lfirst(cell);

		if (kluster_may_fail(deparse->own, condition))
			tables = bms_join(tables, pull_varnos(deparse->root, (Node *) condition));
	}
	tables = bms_int_members(tables, kluster_rel(from)->own);
	for (int table = -1; (table = bms_next_member(tables, table)) >= 0;)
	{
		appendStringInfoString(hints, "NO_ICP(");
		kluster_append_alias(hints, table);
		appendStringInfoString(hints, ") ");
	}
	return hints->data;
}

/*
 * Appends the semi and anti joins that decide which rows a relation has. Returns the prefix for a further condition.
 *
 * The hint makes the shard search the index for each outer row, as the planner has assumed. Its other strategies read the whole
 * inner table, also below a LIMIT.
 *
 * `ordered`: the join in whose order they have a place; NULL: none. EXISTS is never NULL, so the columns behind it only make it wait
 * for their tables.
 */
static const char *
deparse_tests(KlusterDeparse *deparse, const char *prefix, RelOptInfo *from, RelOptInfo *ordered)
{
	KlusterRel *rel = kluster_rel(from);
	StringInfo sql = &deparse->out->sql;
	KlusterDeparse inner = *deparse;
	List *awaited;
	ListCell *cell;

	if (rel->table != NULL)
		return prefix;
	prefix = deparse_tests(deparse, prefix, rel->outer, ordered);
	if (rel->type == JOIN_INNER)
		return deparse_tests(deparse, prefix, rel->inner, ordered);
	if (rel->type == JOIN_LEFT)
		return prefix;
	inner.own = bms_union(deparse->own, rel->inner->relids);
	awaited = ordered == NULL ? NIL : kluster_columns_before(ordered, rel->inner);
	appendStringInfo(sql, "%s%s%sEXISTS (SELECT /*+ SUBQUERY(INTOEXISTS) %s*/ 1 FROM ", prefix,
					 awaited == NIL ? "" : "COALESCE(", rel->type == JOIN_ANTI ? "NOT " : "",
					 pushdown_hints(&inner, rel->inner, rel->on));
	deparse_from(&inner, rel->inner);
	kluster_deparse_conditions(&inner, " WHERE ", rel->on);
	foreach(cell, awaited)
	{
		appendStringInfoString(sql, "), LENGTH(");
		kluster_deparse_column(deparse, lfirst_node(Var, cell)->varno, lfirst_node(Var, cell)->varattno);
	}
	appendStringInfoString(sql, awaited == NIL ? ")" : "))");
	return " AND ";
}

static void
deparse_from(KlusterDeparse *deparse, RelOptInfo *from)
{
	KlusterRel *rel = kluster_rel(from);
	StringInfo sql = &deparse->out->sql;

	if (rel->table != NULL)
	{
		KLUSTER_ASSERT(rel->spread == NULL || deparse->unit != NULL);
		kluster_append_table(sql, kluster_rel(kluster_stored_rel(from, deparse->unit))->table);
		appendStringInfoString(sql, " AS ");
		kluster_append_alias(sql, from->relid);
		return;
	}
	if (rel->type == JOIN_SEMI || rel->type == JOIN_ANTI)
	{
		deparse_from(deparse, rel->outer);
		return;
	}
	appendStringInfoChar(sql, '(');
	deparse_from(deparse, rel->outer);
	appendStringInfoString(sql, rel->type == JOIN_LEFT ? " LEFT JOIN " : " INNER JOIN ");
	deparse_from(deparse, rel->inner);
	if (rel->type == JOIN_LEFT)
	{
		kluster_deparse_conditions(deparse, " ON ", rel->on);
		if (rel->on == NIL)
			appendStringInfoString(sql, " ON TRUE");
		(void) deparse_tests(deparse, " AND ", rel->inner, NULL);
	}
	appendStringInfoChar(sql, ')');
}

static void
deparse_sort_key(KlusterDeparse *deparse, const KlusterSelect *select, PathKey *pathkey)
{
	Expr *expression = kluster_sort_expression(select->ordered, pathkey);
	bool descending = kluster_is_descending(pathkey);
	StringInfo sql = &deparse->out->sql;

	/* Such as the constant of a branch of UNION ALL. MySQL would take a number for the position of a field. */
	if (IsA(expression, Const) || kluster_is_parameter(deparse->own, expression))
	{
		appendStringInfoString(sql, "NULL");
		return;
	}
	if (!select->has_index_order &&
		!kluster_sorts_nulls_alike(deparse->root, select->ordered, pathkey, select->where))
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

	if (select->first_order != NULL || select->pathkeys != NIL)
		appendStringInfo(&deparse->out->sql, " ORDER BY %s",
						 select->first_order == NULL ? "" : select->first_order);
	foreach(cell, select->pathkeys)
	{
		if (foreach_current_index(cell) > 0 || select->first_order != NULL)
			appendStringInfoString(&deparse->out->sql, ", ");
		deparse_sort_key(deparse, select, lfirst(cell));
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

static bool
has_array_column(Node *node, void *context)
{
	if (node != NULL && IsA(node, RestrictInfo))
		node = (Node *) ((RestrictInfo *) node)->clause;
	if (node != NULL && IsA(node, Var))
		return type_is_array_domain(((Var *) node)->vartype);
	return expression_tree_walker(node, has_array_column, context);
}

/*
 * MySQL fails if a row does not fit into the sort buffer. It has the whole keys there, also those of groups, and JSON
 * values. Only as much of the buffer is allocated as the rows need. Sorts by text are common, so they get less.
 */
static const char *
buffer_hint(const KlusterSelect *select)
{
	if ((select->pathkeys != NIL || select->groups != NIL) &&
		has_array_column((Node *) list_make3(select->targets, select->where, select->having), NULL))
		return "SET_VAR(sort_buffer_size = 256M) ";
	return sorts_by_long_value(select) ? "SET_VAR(sort_buffer_size = 32M) " : "";
}

static const char *
select_keyword(const KlusterDeparse *deparse, const KlusterSelect *select)
{
	StringInfo hints = makeStringInfo();

	appendStringInfoString(hints, buffer_hint(select));
	appendStringInfoString(hints, pushdown_hints(deparse, select->from, select->where));
	if (select->hint != NULL)
		appendStringInfo(hints, "%s ", select->hint);
	return hints->len == 0 ? "SELECT " : psprintf("SELECT /*+ %s*/ ", hints->data);
}

void
kluster_deparse_select(KlusterDeparse *deparse, const KlusterSelect *select)
{
	StringInfo sql = &deparse->out->sql;
	const KlusterSelect *outer = deparse->select;

	deparse->select = select;
	deparse->groups = select->groups;
	appendStringInfoString(sql, select_keyword(deparse, select));
	if (kluster_groups_by_sorting(deparse, select))
		appendStringInfoString(sql, "SQL_BIG_RESULT ");
	kluster_deparse_targets(deparse, select->targets);
	if (select->last_field != NULL)
		appendStringInfo(sql, ", %s", select->last_field);
	else
		kluster_deparse_order_field(deparse, select);
	deparse->groups = NIL;
	appendStringInfoString(sql, " FROM ");
	deparse_from(deparse, select->from);
	kluster_deparse_conditions(deparse, " WHERE ", select->where);
	(void) deparse_tests(deparse, select->where == NIL ? " WHERE " : " AND ", select->from,
						 select->has_join_order ? select->from : NULL);
	if (select->add_conditions != NULL)
		select->add_conditions(deparse, select->where == NIL ? " WHERE " : " AND ", select->argument);
	deparse_list(deparse, " GROUP BY ", select->groups, kluster_deparse_stored);
	kluster_deparse_conditions(deparse, " HAVING ", select->having);
	deparse_order(deparse, select);
	if (select->limit != NULL)
		deparse_limit(deparse, select->limit);
	if (select->locking != NULL)
		appendStringInfoString(sql, select->locking);
	deparse->select = outer;
}
