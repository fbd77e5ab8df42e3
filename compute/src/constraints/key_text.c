/*
 * key_text.c: tables, columns and values in the statements that check keys.
 */
#include "postgres.h"

#include "utils/lsyscache.h"

#include "base/quote.h"
#include "read/deparse.h"
#include "table/options.h"
#include "constraints/key_text.h"

KlusterKeySide
kluster_key_side(Oid relid, const AttrNumber *columns, int count)
{
	KlusterKeySide side = {.label = get_rel_name(relid)};
	StringInfoData text;

	initStringInfo(&text);
	kluster_append_table(&text, kluster_table(relid));
	side.table = text.data;
	initStringInfo(&text);
	for (int i = 0; i < count; i++)
	{
		if (i > 0)
			appendStringInfoChar(&text, ',');
		kluster_append_identifier(&text, kluster_column_name(relid, columns[i]));
	}
	side.columns = text.data;
	return side;
}

static int
compare_texts(const void *one, const void *other)
{
	return strcmp(*(char *const *) one, *(char *const *) other);
}

char **
kluster_distinct_values(const StringInfoData *text, int *count)
{
	char *at = memcpy(palloc(text->len + 1), text->data, text->len + 1);
	char **values = palloc_extended(sizeof(char *) * (*count + 1), MCXT_ALLOC_HUGE);
	int distinct = 0;

	for (int i = 0; i < *count; i++)
	{
		values[i] = at;
		at += strlen(at) + 1;
	}
	qsort(values, *count, sizeof(char *), compare_texts);
	for (int i = 0; i < *count; i++)
		if (distinct == 0 || strcmp(values[i], values[distinct - 1]) != 0)
			values[distinct++] = values[i];
	*count = distinct;
	return values;
}

void
kluster_append_is_one_of(StringInfo sql, const KlusterKeySide *side, char **values, int count)
{
	appendStringInfo(sql, "(%s) IN (", side->columns);
	for (int i = 0; i < count; i++)
		appendStringInfo(sql, "%s%s", i == 0 ? "" : ",", values[i]);
	appendStringInfoChar(sql, ')');
}
