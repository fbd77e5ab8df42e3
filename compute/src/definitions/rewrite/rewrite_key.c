/*
 * rewrite_key.c: finds rows of a table, and the same rows of its copy.
 */
#include "postgres.h"

#include "base/quote.h"
#include "definitions/rewrite/rewrite_key.h"
#include "remote/connection.h"
#include "table/keys/overflow.h"
#include "table/shape_text.h"

char *
kluster_key_in_copy(const KlusterRewrite *rewrite, int part)
{
	return rewrite->keeps_key ? ((const KlusterField *) list_nth(rewrite->key, part))->name
							  : psprintf("kluster_former_%d", part + 1);
}

static void
append_column(StringInfo out, const KlusterRewrite *rewrite, int part, bool in_copy)
{
	appendStringInfoString(out, in_copy ? "c." : "t.");
	kluster_append_identifier(out, in_copy ? kluster_key_in_copy(rewrite, part)
										   : ((const KlusterField *) list_nth(rewrite->key, part))->name);
}

char *
kluster_key_list(const KlusterRewrite *rewrite, bool in_copy)
{
	StringInfoData out;

	initStringInfo(&out);
	for (int i = 0; i < list_length(rewrite->key); i++)
	{
		appendStringInfoString(&out, i == 0 ? "" : ", ");
		append_column(&out, rewrite, i, in_copy);
	}
	return out.data;
}

/* Compares column by column, such as `a > 1 OR (a = 1 AND (b > 2))`, because MySQL uses the index only then. */
static void
append_limit(StringInfo out, const KlusterRewrite *rewrite, const List *key, bool is_upper, bool in_copy)
{
	const ListCell *cell;

	foreach(cell, key)
	{
		int part = foreach_current_index(cell);
		bool is_last = cell == list_last_cell(key);

		appendStringInfoString(out, " AND (");
		append_column(out, rewrite, part, in_copy);
		appendStringInfo(out, " %s %s", !is_upper ? ">" : is_last ? "<=" : "<", (char *) lfirst(cell));
		if (is_last)
			break;
		appendStringInfoString(out, " OR ");
		append_column(out, rewrite, part, in_copy);
		appendStringInfo(out, " = %s", (char *) lfirst(cell));
	}
	for (int i = 0; i < list_length(key); i++)
		appendStringInfoChar(out, ')');
}

char *
kluster_key_row(const List *key)
{
	StringInfoData out;
	const ListCell *cell;

	initStringInfo(&out);
	foreach(cell, key)
		appendStringInfo(&out, "%s%s", out.len == 0 ? "(" : ", ", (char *) lfirst(cell));
	appendStringInfoChar(&out, ')');
	return out.data;
}

char *
kluster_rows_condition(const KlusterRewrite *rewrite, const KlusterRows *rows, bool in_copy)
{
	StringInfoData out;

	if (rows->keys != NIL)
		return psprintf("(%s) IN %s", kluster_key_list(rewrite, in_copy), kluster_key_row(rows->keys));
	initStringInfo(&out);
	appendStringInfoString(&out, "TRUE");
	append_limit(&out, rewrite, rows->after, false, in_copy);
	append_limit(&out, rewrite, rows->up_to, true, in_copy);
	return out.data;
}

char *
kluster_aliased(const KlusterRewrite *rewrite, bool in_copy)
{
	return psprintf("%s AS %s",
					in_copy ? kluster_table_text(rewrite->after->database, rewrite->copy.table)
							: kluster_table_text(rewrite->before->database, rewrite->source),
					in_copy ? "c" : "t");
}

List *
kluster_stored_key(const KlusterRewrite *rewrite, char **values, unsigned long *lengths)
{
	List *key = NIL;
	ListCell *cell;

	foreach(cell, rewrite->key)
	{
		const KlusterField *field = lfirst(cell);
		int at = foreach_current_index(cell);
		StringInfoData literal;

		initStringInfo(&literal);
		kluster_append_value(&literal, field->codec,
							 kluster_read_value(field->codec, values[at], lengths[at]));
		key = lappend(key, literal.data);
	}
	return key;
}

List *
kluster_key_ahead(const KlusterRewrite *rewrite, const List *after, int count)
{
	KlusterRows rest = {.after = after};
	char *columns = kluster_key_list(rewrite, false);
	KlusterResult *result = kluster_query(
		kluster_ddl_connection((uint32) linitial_int(rewrite->shards)),
		psprintf("SELECT %s FROM %s FORCE INDEX (PRIMARY) WHERE %s ORDER BY %s LIMIT 1 OFFSET %d", columns,
				 kluster_aliased(rewrite, false), kluster_rows_condition(rewrite, &rest, false), columns,
				 count - 1));
	char **values;
	unsigned long *lengths;
	List *key = NIL;

	while (kluster_fetch(result, &values, &lengths))
		key = kluster_stored_key(rewrite, values, lengths);
	kluster_close(result);
	return key;
}

void
kluster_append_whole(StringInfo out, const KlusterRewrite *rewrite, AttrNumber number, bool in_copy)
{
	const KlusterColumnShape *column =
		kluster_shape_column(in_copy ? rewrite->after : rewrite->before, number);
	const char *alias = in_copy ? "c." : "t.";
	StringInfoData name;

	initStringInfo(&name);
	appendStringInfoString(&name, alias);
	kluster_append_identifier(&name, column->name);
	appendStringInfoString(out, column->longest == 0
									? name.data
									: kluster_whole_text(name.data, psprintf("%s`%s`", alias,
																			 kluster_overflow_part(number))));
}
