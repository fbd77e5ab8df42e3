/*
 * deparse_long.c: expressions with columns that have an overflow (table/keys/overflow.h).
 *
 * Only the stored column has indexes. So it is used wherever it gives the same result as the whole value, and otherwise narrows the
 * search down.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/deparse.h"
#include "read/shippable.h"
#include "table/foreign_key.h"
#include "table/keys/overflow.h"
#include "table/table_shape.h"

/* NULL unless the expression is a column of the statement's tables. */
static Var *
column_of(const KlusterDeparse *deparse, Expr *expression)
{
	Var *column;

	while (IsA(expression, RelabelType))
		expression = ((RelabelType *) expression)->arg;
	column = (Var *) expression;
	return IsA(column, Var) && column->varattno > 0 && bms_is_member(column->varno, deparse->own) ? column
																								  : NULL;
}

static KlusterStoredColumn
stored_as(const KlusterDeparse *deparse, const Var *column)
{
	return kluster_stored_column(deparse, column->varno, column->varattno);
}

int
kluster_longest_of(const KlusterDeparse *deparse, Expr *expression)
{
	const Var *column = OidIsValid(deparse->table) ? NULL : column_of(deparse, expression);
	KlusterStoredColumn stored;

	if (column == NULL || get_typlen(column->vartype) != -1)
		return 0;
	stored = stored_as(deparse, column);
	return kluster_longest_value(stored.table, stored.number);
}

/* `longest`: of the columns in the expression. */
static void
deparse_for(KlusterDeparse *deparse, Expr *expression, int longest)
{
	deparse->out->longest = longest;
	kluster_deparse_expression(deparse, expression);
	deparse->out->longest = 0;
}

void
kluster_deparse_stored(KlusterDeparse *deparse, Expr *expression)
{
	deparse_for(deparse, expression, kluster_longest_of(deparse, expression));
}

void
kluster_deparse_pattern(KlusterDeparse *deparse, const char *pattern, Expr *expression)
{
	for (const char *at = pattern; *at != '\0'; at++)
		if (*at == '?')
			kluster_deparse_expression(deparse, expression);
		else
			appendStringInfoChar(&deparse->out->sql, *at);
}

static bool
is_value(const KlusterDeparse *deparse, Expr *expression)
{
	return IsA(expression, Const) || kluster_is_parameter(deparse->own, expression);
}

/* Is the expression known to have fewer characters? */
static bool
is_shorter(Expr *expression, int length)
{
	const Const *constant = (const Const *) expression;
	int32 modifier;
	Oid type;

	if (IsA(expression, RelabelType))
		return is_shorter(((RelabelType *) expression)->arg, length);
	modifier = exprTypmod((Node *) expression);
	type = getBaseTypeAndTypmod(exprType((Node *) expression), &modifier);
	if (IsA(expression, Const) && constant->constlen == -1 && !constant->constisnull)
		return (int) VARSIZE_ANY_EXHDR(PG_DETOAST_DATUM_PACKED(constant->constvalue)) < length;
	return (type == VARCHAROID || type == BPCHAROID) && modifier >= VARHDRSZ && modifier - VARHDRSZ < length;
}

/* Can `other` be compared for equality with a stored column, as it is or by a stand-in that needs no computation on the shard? */
static bool
fits(const KlusterDeparse *deparse, Expr *other, int longest)
{
	int own = kluster_longest_of(deparse, other);

	return own == longest || is_value(deparse, other) ||
		   (own == 0 && column_of(deparse, other) != NULL && is_shorter(other, longest));
}

static void
deparse_search(KlusterDeparse *deparse, Expr *column, Expr *other)
{
	int longest = kluster_longest_of(deparse, column);

	kluster_deparse_stored(deparse, column);
	kluster_deparse_pattern(deparse, psprintf(" = %s", longest == 0 ? "?" : kluster_fitting_text(longest)),
							other);
}

/* The same condition twice, so that MySQL can look the rows of either table up. */
static void
deparse_searches(KlusterDeparse *deparse, Expr *column, Expr *other)
{
	appendStringInfoChar(&deparse->out->sql, '(');
	deparse_search(deparse, column, other);
	if (column_of(deparse, other) != NULL)
	{
		appendStringInfoString(&deparse->out->sql, " AND ");
		deparse_search(deparse, other, column);
	}
	appendStringInfoChar(&deparse->out->sql, ')');
}

/*
 * The stand-ins with the beginning of a long limit can be on either side of it. They are above this beginning, and below it with the
 * mark and a letter that follows all digits.
 */
static void
deparse_bound(KlusterDeparse *deparse, Expr *column, bool is_upper, Expr *limit)
{
	int beginning = kluster_longest_of(deparse, column) - KLUSTER_STAND_IN_END;

	kluster_deparse_stored(deparse, column);
	kluster_deparse_pattern(
		deparse,
		is_upper ? psprintf(" <= IF(CHAR_LENGTH(?) > %d, GREATEST(?, CONCAT(LEFT(?, %d), '%sg')), ?)",
							beginning, beginning, KLUSTER_STAND_IN_MARK)
				 : psprintf(" >= LEFT(?, %d)", beginning),
		limit);
}

/* Stores the characters with which all matches of a LIKE begin, at most `most`, as a pattern. Is there only a `%` behind them? */
static bool
read_beginning(const char *like, int most, StringInfo beginning)
{
	const char *at = like;

	for (int count = 0; count < most && *at != '\0' && *at != '%' && *at != '_'; count++)
	{
		int length = *at == '\\' ? 1 + pg_mblen(at + 1) : pg_mblen(at);

		appendBinaryStringInfo(beginning, at, length);
		at += length;
	}
	return strcmp(at, "%") == 0;
}

static bool
deparse_like(KlusterDeparse *deparse, OpExpr *operation, const char *symbol)
{
	Expr *column = linitial(operation->args);
	StringInfo sql = &deparse->out->sql;
	StringInfoData beginning;
	bool is_exact;

	initStringInfo(&beginning);
	is_exact = read_beginning(TextDatumGetCString(lsecond_node(Const, operation->args)->constvalue),
							  kluster_longest_of(deparse, column) - KLUSTER_STAND_IN_END, &beginning);
	if (!is_exact && (beginning.len == 0 || strcmp(symbol, "LIKE") != 0))
		return false;
	appendStringInfoChar(&beginning, '%');
	appendStringInfoChar(sql, '(');
	kluster_deparse_stored(deparse, column);
	appendStringInfo(sql, " %s ", symbol);
	kluster_append_literal(sql, beginning.data, beginning.len);
	if (strchr(beginning.data, '\\') != NULL)
		appendStringInfoString(sql, " ESCAPE '\\'");
	if (!is_exact)
	{
		appendStringInfoString(sql, " AND ");
		kluster_deparse_operation(deparse, operation);
	}
	appendStringInfoChar(sql, ')');
	return true;
}

static bool
deparse_operation(KlusterDeparse *deparse, OpExpr *operation)
{
	int side = kluster_longest_of(deparse, linitial(operation->args)) > 0 ? 0 : 1;
	Expr *column = list_nth(operation->args, side);
	Expr *other = list_nth(operation->args, 1 - side);
	int longest = kluster_longest_of(deparse, column);
	const char *symbol;
	bool is_order;

	if (longest == 0)
		return false;
	symbol = kluster_operator_spelling(operation->opno).text;
	if (strstr(symbol, "LIKE") != NULL)
		return deparse_like(deparse, operation, symbol);
	is_order = strcmp(symbol, "=") != 0 && strcmp(symbol, "<>") != 0;
	if (is_order ? IsA(other, Const) && is_shorter(other, longest - KLUSTER_STAND_IN_END + 1)
				 : fits(deparse, other, longest))
		deparse_for(deparse, (Expr *) operation, longest);
	else if (IsA(operation, OpExpr) && strcmp(symbol, "=") == 0)
		deparse_searches(deparse, column, other);
	else if (is_order && is_value(deparse, other))
	{
		appendStringInfoChar(&deparse->out->sql, '(');
		/* First, because only this form raises the error of a value also where the column is NULL. */
		kluster_deparse_operation(deparse, operation);
		appendStringInfoString(&deparse->out->sql, " AND ");
		deparse_bound(deparse, column, (symbol[0] == '<') == (side == 0), other);
		appendStringInfoChar(&deparse->out->sql, ')');
	}
	else
		return false;
	return true;
}

bool
kluster_leads_index(Oid relid, AttrNumber number)
{
	Relation table = table_open(relid, NoLock);
	bool leads = false;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(table))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		leads = leads || (index->rd_index->indkey.values[0] == number && kluster_has_index_at_shard(index));
		index_close(index, AccessShareLock);
	}
	table_close(table, NoLock);
	foreach(cell, leads ? NIL : kluster_own_foreign_keys(relid))
		leads = leads || ((const KlusterForeignKey *) lfirst(cell))->columns[0] == number;
	return leads;
}

/*
 * The shard forms groups from an index alone, unless the statement names the overflow. So a subquery fetches it, and only for
 * stand-ins. The second one is for a locking read, whose row may be newer than the snapshot that the first one reads.
 */
static void
deparse_whole_of_group(KlusterDeparse *deparse, Var *column)
{
	KlusterStoredColumn whole = stored_as(deparse, column);
	const char *name = kluster_identifier(kluster_column_name(whole.table, whole.number));
	StringInfoData stored;
	StringInfoData search;

	initStringInfo(&stored);
	kluster_append_alias(&stored, column->varno);
	appendStringInfo(&stored, ".%s", name);
	initStringInfo(&search);
	appendStringInfoString(&search, "SELECT ");
	kluster_append_whole_column(&search, whole.table, whole.number, "whole");
	appendStringInfoString(&search, " FROM ");
	kluster_append_table(&search, kluster_table(whole.table));
	appendStringInfo(&search, " AS whole WHERE whole.%s = %s LIMIT 1", name, stored.data);
	appendStringInfo(&deparse->out->sql,
					 "IF(LOCATE('" KLUSTER_STAND_IN_MARK "', %s) > 0, COALESCE((%s), (%s FOR SHARE)), %s)",
					 stored.data, search.data, search.data, stored.data);
}

static void
deparse_whole(KlusterDeparse *deparse, Var *column)
{
	KlusterStoredColumn whole = stored_as(deparse, column);
	bool is_group = false;
	StringInfoData alias;
	const ListCell *cell;

	foreach(cell, deparse->groups)
		is_group = is_group || equal(column_of(deparse, lfirst(cell)), column);
	if (is_group && kluster_leads_index(whole.table, whole.number))
	{
		deparse_whole_of_group(deparse, column);
		return;
	}
	initStringInfo(&alias);
	kluster_append_alias(&alias, column->varno);
	kluster_append_whole_column(&deparse->out->sql, whole.table, whole.number, alias.data);
}

/* The operand of an expression that only asks whether it is NULL, or equal to values; otherwise NULL. */
static Expr *
compared_operand(Expr *expression)
{
	if (IsA(expression, NullTest))
		return ((NullTest *) expression)->arg;
	if (IsA(expression, ScalarArrayOpExpr))
		return linitial(((ScalarArrayOpExpr *) expression)->args);
	if (IsA(expression, Aggref) && ((Aggref *) expression)->aggfnoid == F_COUNT_ANY &&
		((Aggref *) expression)->aggfilter == NULL)
		return linitial_node(TargetEntry, ((Aggref *) expression)->args)->expr;
	return NULL;
}

bool
kluster_deparse_long(KlusterDeparse *deparse, Expr *expression)
{
	Expr *operand = IsA(expression, Var) ? expression : compared_operand(expression);
	int longest;

	if (deparse->out->longest > 0)
		return false;
	if (IsA(expression, OpExpr) || IsA(expression, DistinctExpr))
		return deparse_operation(deparse, (OpExpr *) expression);
	longest = operand == NULL ? 0 : kluster_longest_of(deparse, operand);
	if (longest == 0)
		return false;
	if (IsA(expression, Var))
		deparse_whole(deparse, (Var *) expression);
	else
		deparse_for(deparse, expression, longest);
	return true;
}
