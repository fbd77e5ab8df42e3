/*
 * change_text.c: the parts of a change that this extension has written for a shard.
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "base/assertion.h"
#include "base/quote.h"
#include "write/sending/change_text.h"

#define DELETE_FROM "DELETE FROM "
#define UPDATE "UPDATE "

/* Returns the text before `separator`, and moves `at` behind the separator, or to the end. */
static char *
take_until(const char **at, const char *separator)
{
	const char *end = kluster_find_outside(*at, separator);
	char *part = pnstrdup(*at, end - *at);

	*at = *end == '\0' ? end : end + strlen(separator);
	return part;
}

static void
read_update(KlusterChangeText *change, const char *rest)
{
	char *table = take_until(&rest, " SET ");
	const char *assignments = take_until(&rest, " WHERE ");

	change->rows = *rest == '\0' ? table : psprintf("%s WHERE %s", table, rest);
	while (*assignments != '\0')
	{
		change->targets = lappend(change->targets, take_until(&assignments, " = "));
		change->values = lappend(change->values, take_until(&assignments, ", "));
	}
}

KlusterChangeText *
kluster_read_change(const char *sql)
{
	KlusterChangeText *change = palloc0(sizeof(KlusterChangeText));

	change->deletes = strncmp(sql, DELETE_FROM, strlen(DELETE_FROM)) == 0;
	if (change->deletes)
		change->rows = pstrdup(sql + strlen(DELETE_FROM));
	else if (strncmp(sql, UPDATE, strlen(UPDATE)) == 0)
		read_update(change, sql + strlen(UPDATE));
	return change->rows == NULL ? NULL : change;
}

const char *
kluster_assigned_value(const KlusterChangeText *change, const char *column)
{
	StringInfoData name;
	const ListCell *target;
	const ListCell *value;

	initStringInfo(&name);
	kluster_append_identifier(&name, column);
	forboth(target, change->targets, value, change->values)
	{
		const char *dot = kluster_find_outside(lfirst(target), ".");

		if (strcmp(*dot == '\0' ? lfirst(target) : dot + 1, name.data) == 0)
			return lfirst(value);
	}
	return NULL;
}

/* `*at`: an opening bracket; it is moved behind the closing one. */
static List *
take_list(const char **at)
{
	const char *items;
	List *list = NIL;

	KLUSTER_ASSERT(**at == '(');
	++*at;
	for (items = take_until(at, ")"); *items != '\0';)
		list = lappend(list, take_until(&items, ","));
	return list;
}

List *
kluster_inserted_values(const char *sql, const List *columns)
{
	const char *at = kluster_find_outside(sql, "(");
	const List *names = take_list(&at);
	List *positions = NIL;
	List *rows = NIL;
	const ListCell *cell;

	foreach(cell, columns)
		for (int i = 0; i < list_length(names); i++)
			if (strcmp(list_nth(names, i), lfirst(cell)) == 0)
				positions = lappend_int(positions, i);
	if (positions == NIL || list_length(positions) < list_length(columns))
		return NIL;
	at += strlen(" VALUES ");
	do
	{
		List *literals = take_list(&at);
		const char *row = "";

		KLUSTER_ASSERT(list_length(literals) == list_length(names));
		foreach(cell, positions)
			row = psprintf("%s,%s", row, (char *) list_nth(literals, lfirst_int(cell)));
		rows = lappend(rows, psprintf("(%s)", row + 1));
		list_free_deep(literals);
	} while (*at++ == ',');
	return rows;
}
