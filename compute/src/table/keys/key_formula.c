/*
 * key_formula.c: the encodings of index/codec/ in MySQL's SQL.
 *
 * Bytes are written with CHAR(), because jobs create tables from SHOW CREATE TABLE, which does not show every literal as it was.
 */
#include "postgres.h"

#include "access/nbtree.h"
#include "catalog/pg_am.h"
#include "catalog/pg_type.h"
#include "utils/date.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "base/assertion.h"
#include "base/quote.h"
#include "index/codec/codec.h"
#include "table/keys/key_formula.h"
#include "table/keys/overflow.h"
#include "types/value.h"

/* TO_DAYS('2000-01-01') */
#define DAYS_BEFORE_EPOCH 730485

static char *
text_bytes(const char *value)
{
	return psprintf("CONCAT(CAST(%s AS BINARY), CHAR(0))", value);
}

static char *
boolean_bytes(const char *value)
{
	return psprintf("CHAR(%s <> 0)", value);
}

/* HEX() gives a negative number as its two's complement. */
static char *
integer_bytes(const char *value)
{
	char *count =
		psprintf("IF(%1$s IN (0, -1), 0, LENGTH(UNHEX(HEX(IF(%1$s < 0, -1 - %1$s, %1$s)))))", value);

	return psprintf("CONCAT(CHAR(IF(%1$s < 0, 127 - %2$s, 128 + %2$s)), RIGHT(UNHEX(HEX(%1$s)), %2$s))",
					value, count);
}

static char *
days_bytes(const char *value)
{
	return integer_bytes(psprintf("(TO_DAYS(%s) - %d)", value, DAYS_BEFORE_EPOCH));
}

static char *
infinity_bytes(int days)
{
	StringInfo bytes = makeStringInfo();
	StringInfo out = makeStringInfo();

	kluster_encode_integer(bytes, days);
	kluster_encode_integer(bytes, 0);
	for (int i = 0; i < bytes->len; i++)
		appendStringInfo(out, "%s%d", i == 0 ? "" : ", ", (uint8) bytes->data[i]);
	return psprintf("CHAR(%s)", out->data);
}

static char *
timestamp_bytes(const char *value)
{
	return psprintf("CASE WHEN %1$s = TIMESTAMP'" KLUSTER_INFINITE_FUTURE
					"' THEN %2$s WHEN %1$s = TIMESTAMP'" KLUSTER_INFINITE_PAST
					"' THEN %3$s ELSE CONCAT(%4$s, %5$s) END",
					value, infinity_bytes(DATEVAL_NOEND), infinity_bytes(DATEVAL_NOBEGIN), days_bytes(value),
					integer_bytes(psprintf("TIMESTAMPDIFF(MICROSECOND, DATE(%1$s), %1$s)", value)));
}

static const struct
{
	Oid type;
	Oid comparison;
	char *(*bytes)(const char *value);
} formulas[] = {
	{TEXTOID, F_BTTEXTCMP, text_bytes},
	{TEXTOID, F_BTTEXT_PATTERN_CMP, text_bytes},
	{VARCHAROID, F_BTTEXTCMP, text_bytes},
	{VARCHAROID, F_BTTEXT_PATTERN_CMP, text_bytes},
	{BOOLOID, F_BTBOOLCMP, boolean_bytes},
	{INT2OID, F_BTINT2CMP, integer_bytes},
	{INT4OID, F_BTINT4CMP, integer_bytes},
	{INT8OID, F_BTINT8CMP, integer_bytes},
	{UUIDOID, F_UUID_CMP, pstrdup},
	{DATEOID, F_DATE_CMP, timestamp_bytes},
	{TIMESTAMPOID, F_TIMESTAMP_CMP, timestamp_bytes},
	{TIMESTAMPTZOID, F_TIMESTAMPTZ_CMP, timestamp_bytes},
};

/* NULL if there is no formula for it. */
static char *
part_bytes(const KlusterTableShape *shape, const KlusterIndexPart *part)
{
	const KlusterColumnShape *column =
		IsA(part->value, Var) ? kluster_shape_column(shape, castNode(Var, part->value)->varattno) : NULL;
	Oid comparison = get_opfamily_proc(part->family, part->class_type, part->class_type, BTORDER_PROC);

	for (size_t i = 0; column != NULL && i < lengthof(formulas); i++)
	{
		const char *name;
		const char *value;

		if (formulas[i].type != column->base_type || formulas[i].comparison != comparison)
			continue;
		value = name = kluster_identifier(column->name);
		if (column->longest > 0)
			value = kluster_whole_text(name, kluster_identifier(kluster_overflow_part(column->number)));
		return psprintf("IF(%s IS NULL, CHAR(%d), CONCAT(CHAR(%d), %s(%s)))", name,
						part->has_nulls_first ? KLUSTER_NULL_FIRST : KLUSTER_NULL_LAST, KLUSTER_NOT_NULL,
						part->is_descending ? "~" : "", formulas[i].bytes(value));
	}
	return NULL;
}

char *
kluster_key_formula(const KlusterTableShape *shape, const KlusterIndexDefinition *definition)
{
	StringInfo parts = makeStringInfo();

	if (definition->method != BTREE_AM_OID || definition->predicate != NIL)
		return NULL;
	for (int i = 0; i < definition->count; i++)
	{
		char *bytes = part_bytes(shape, &definition->parts[i]);

		if (bytes == NULL)
			return NULL;
		appendStringInfo(parts, "%s%s", i == 0 ? "" : ", ", bytes);
	}
	return psprintf(
		"IF(LENGTH(%1$s) <= %2$d, %1$s, CONCAT(LEFT(%1$s, %2$d), LEFT(UNHEX(SHA2(%1$s, 256)), %3$d)))",
		psprintf("CONCAT(%s)", parts->data), KLUSTER_ORDERED_BYTES,
		KLUSTER_KEY_BYTES - KLUSTER_ORDERED_BYTES);
}

/* Beside a multi-valued index, MySQL adds a virtual column without a copy of the table only together with a stored one. That stays empty. */
char *
kluster_virtual_key_text(const char *words, const KlusterTableShape *shape, const KlusterIndexColumn *column)
{
	char *formula = kluster_key_formula(shape, column->definition);

	KLUSTER_ASSERT(column->kind == KLUSTER_SORT_KEY && formula != NULL);
	return psprintf(
		"%1$s`%2$s_empty` tinyint NULL INVISIBLE, %1$s`%2$s` varbinary(%3$d) AS (%4$s) VIRTUAL INVISIBLE",
		words, column->name, KLUSTER_KEY_BYTES, formula);
}

char *
kluster_drop_virtual_key_text(const KlusterIndexColumn *column)
{
	return psprintf("DROP COLUMN `%1$s`, DROP COLUMN `%1$s_empty`", column->name);
}
