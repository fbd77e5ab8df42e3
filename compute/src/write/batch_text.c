/*
 * batch_text.c: one UPDATE or DELETE for rows that are given by their keys.
 */
#include "postgres.h"

#include "base/quote.h"
#include "read/deparse.h"
#include "table/layer.h"
#include "write/batch_text.h"

/* MySQL tries the branches of a CASE one after the other, but searches a list by halves. So a first CASE chooses a group of rows. */
#define GROUP_ROWS 64

/* Like "`a`" and "1", or "(`a`,`b`)" and "(1,'x')". */
typedef struct Keys
{
	bool is_row;
	char *columns;
	List *values;
} Keys;

/* The left or the right sides of the comparisons in a condition. */
static char *
sides_of(const char *condition, bool is_row, bool left)
{
	StringInfoData out;

	initStringInfo(&out);
	for (const char *at = condition; *at != '\0';)
	{
		const char *value = kluster_skip_quoted(at) + strlen(" = ");
		const char *end = kluster_find_outside(value, " AND ");

		if (is_row)
			appendStringInfoChar(&out, at == condition ? '(' : ',');
		if (left)
			appendBinaryStringInfo(&out, at, (int) (kluster_skip_quoted(at) - at));
		else
			appendBinaryStringInfo(&out, value, (int) (end - value));
		at = *end == '\0' ? end : end + strlen(" AND ");
	}
	if (is_row)
		appendStringInfoChar(&out, ')');
	return out.data;
}

static Keys
keys_of(const List *conditions)
{
	Keys keys = {.is_row = *kluster_find_outside(linitial(conditions), " AND ") != '\0'};
	const ListCell *cell;

	keys.columns = sides_of(linitial(conditions), keys.is_row, true);
	foreach(cell, conditions)
		keys.values = lappend(keys.values, sides_of(lfirst(cell), keys.is_row, false));
	return keys;
}

static void
append_membership(StringInfo out, const Keys *keys, int start, int end)
{
	appendStringInfoString(out, keys->columns);
	appendStringInfoString(out, " IN ");
	for (int i = start; i < end; i++)
	{
		appendStringInfoChar(out, i == start ? '(' : ',');
		appendStringInfoString(out, list_nth(keys->values, i));
	}
	appendStringInfoChar(out, ')');
}

static bool
are_same(const List *literals, int start, int end)
{
	for (int i = start + 1; i < end; i++)
		if (strcmp(list_nth(literals, i), list_nth(literals, start)) != 0)
			return false;
	return true;
}

static void
append_group(StringInfo out, const Keys *keys, const List *literals, int start, int end)
{
	if (are_same(literals, start, end))
	{
		appendStringInfoString(out, list_nth(literals, start));
		return;
	}
	/* The short form of CASE takes no rows. */
	appendStringInfo(out, "CASE %s", keys->is_row ? "" : keys->columns);
	for (int i = start; i < end; i++)
	{
		appendStringInfoString(out, " WHEN ");
		if (keys->is_row)
			appendStringInfo(out, "%s=", keys->columns);
		appendStringInfoString(out, list_nth(keys->values, i));
		appendStringInfoString(out, " THEN ");
		appendStringInfoString(out, list_nth(literals, i));
	}
	appendStringInfoString(out, " END");
}

/* The expression that gives each row its literal. */
static void
append_choice(StringInfo out, const Keys *keys, const List *literals)
{
	int count = list_length(literals);
	int start = 0;

	if (are_same(literals, 0, count))
	{
		appendStringInfoString(out, linitial(literals));
		return;
	}
	appendStringInfoString(out, count > GROUP_ROWS ? "(CASE" : "(");
	for (; start + GROUP_ROWS < count; start += GROUP_ROWS)
	{
		appendStringInfoString(out, " WHEN ");
		append_membership(out, keys, start, start + GROUP_ROWS);
		appendStringInfoString(out, " THEN ");
		append_group(out, keys, literals, start, start + GROUP_ROWS);
	}
	appendStringInfoString(out, count > GROUP_ROWS ? " ELSE " : "");
	append_group(out, keys, literals, start, count);
	appendStringInfoString(out, count > GROUP_ROWS ? " END)" : ")");
}

/* Up to the condition. `keys`: NULL for only the row with this number. */
static void
append_beginning(StringInfo out, const KlusterBatchRows *rows, const Keys *keys, int number)
{
	const ListCell *cell;

	appendStringInfoString(out, rows->assignments == NIL ? "DELETE FROM " : "UPDATE ");
	kluster_append_table(out, rows->table);
	appendStringInfoString(out, keys == NULL ? "" : " AS r0");
	foreach(cell, rows->assignments)
	{
		const KlusterAssignment *assignment = lfirst(cell);

		appendStringInfoString(out, foreach_current_index(cell) == 0 ? " SET " : ", ");
		kluster_append_identifier(out, assignment->name);
		appendStringInfoString(out, " = ");
		if (keys == NULL)
			appendStringInfoString(out, list_nth(assignment->literals, number));
		else
			append_choice(out, keys, assignment->literals);
		kluster_end_assignment(out, assignment->name);
	}
	appendStringInfoString(out, " WHERE ");
}

char *
kluster_batch_text(const KlusterBatchRows *rows, bool is_ordered)
{
	Keys keys = keys_of(rows->conditions);
	int count = list_length(rows->conditions);
	List *positions = NIL;
	StringInfoData out;

	initStringInfo(&out);
	append_beginning(&out, rows, &keys, 0);
	append_membership(&out, &keys, 0, count);
	if (!is_ordered)
		return out.data;
	for (int i = 0; i < count; i++)
		positions = lappend(positions, psprintf("%d", i));
	appendStringInfoString(&out, " ORDER BY ");
	append_choice(&out, &keys, positions);
	return out.data;
}

char *
kluster_single_text(const KlusterBatchRows *rows, int number)
{
	StringInfoData out;

	initStringInfo(&out);
	append_beginning(&out, rows, NULL, number);
	appendStringInfoString(&out, list_nth(rows->conditions, number));
	return out.data;
}
