/*
 * pack.c: MySQL text that reads and writes packed columns.
 */
#include "postgres.h"

#include "base/quote.h"
#include "table/layout/pack.h"

#define PACK "`" KLUSTER_PACK "`"

bool
kluster_has_pack(const KlusterTableShape *shape)
{
	for (int i = 0; i < shape->column_count; i++)
		if (kluster_is_packed(&shape->columns[i]))
			return true;
	return false;
}

/* Other JSON types would change when a job copies the pack as text. */
static const char *
as_string(const char *literal)
{
	const char *quoted = strchr(literal, '\'');

	return quoted != NULL ? quoted : psprintf("'%s'", literal);
}

char *
kluster_packed_column_text(const KlusterColumnShape *column)
{
	const char *value =
		psprintf("JSON_VALUE(" PACK ", '$.c%d' RETURNING CHAR ERROR ON ERROR)", column->number);

	if (column->initial != NULL)
		value = psprintf("IF(JSON_CONTAINS_PATH(" PACK ", 'one', '$.c%d') OR JSON_EXTRACT(" PACK
						 ", '$.n') >= %d, %s COLLATE utf8mb4_0900_bin, %s)",
						 column->number, column->number, value,
						 kluster_for_definition(as_string(column->initial)));
	if (column->form == KLUSTER_BYTES || column->form == KLUSTER_UUID)
		value = psprintf("UNHEX(%s)", value);
	return psprintf("%s %s AS (%s) VIRTUAL", kluster_identifier(column->name), column->type, value);
}

void
kluster_begin_packing(const KlusterPacking *packing, int last)
{
	if (packing->is_update)
		appendStringInfoString(packing->out, "JSON_SET(IFNULL(" PACK ",JSON_OBJECT())");
	else
		appendStringInfo(packing->out, "JSON_OBJECT('n',%d", last);
}

void
kluster_add_to_pack(const KlusterPacking *packing, AttrNumber number, const char *literal)
{
	bool is_null = strcmp(literal, "NULL") == 0;

	if (packing->is_update || !is_null)
		appendStringInfo(packing->out, ",'%sc%d',%s", packing->is_update ? "$." : "", number,
						 is_null ? literal : as_string(literal));
}

void
kluster_end_packing(const KlusterPacking *packing)
{
	appendStringInfoChar(packing->out, ')');
}
