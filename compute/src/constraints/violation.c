/*
 * violation.c: converts constraint errors of a shard to PostgreSQL's errors.
 *
 * MySQL's message contains the key and its values: Duplicate entry '5-x' for key 'table.key'. Values of
 * several columns are joined by "-", bytes are escaped as \xFF, and the text is cut after 64 bytes. If the
 * row is unknown and the text cannot be split unambiguously, the detail is left out, because a wrong one
 * would be worse.
 */
#include "postgres.h"

#include <ctype.h>
#include <mysqld_error.h>

#include "access/genam.h"
#include "access/table.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/relcache.h"
#include "utils/rls.h"

#include "base/compat.h"
#include "index/recent_digests.h"
#include "remote/transactions/isolation.h"
#include "table/keys/earlier_key.h"
#include "table/keys/key_form.h"
#include "table/layer.h"
#include "table/options.h"
#include "table/table_shape.h"
#include "types/value.h"
#include "index/index_values.h"
#include "constraints/violation.h"

/* MySQL shows this many bytes of the values, or up to three fewer to keep characters complete. */
#define SHOWN_BYTES 64

/* Only tables that were created manually in MySQL can have CHECK constraints. */
#define CHECK_IS_VIOLATED 3819

/* The values of a key as MySQL shows them, while they are split. */
typedef struct Entry
{
	int columns;
	KlusterCodec **codecs;
	char **parts; /* of the way that is being tried */
	char **found; /* of the only way so far */
	int ways;
} Entry;

/* The text between the first `before` and the last `after` of the message; NULL if there is none. */
static char *
part_of_message(const char *message, const char *before, const char *after)
{
	const char *start = strstr(message, before);
	const char *end = NULL;

	if (start == NULL)
		return NULL;
	start += strlen(before);
	for (const char *next = strstr(start, after); next != NULL; next = strstr(next + 1, after))
		end = next;
	return end == NULL ? NULL : pnstrdup(start, end - start);
}

static bool
is_hexadecimal(const char *text, int *value)
{
	char digits[3] = {text[0], text[0] == '\0' ? '\0' : text[1], '\0'};
	char *end;

	*value = (int) strtol(digits, &end, 16);
	return isxdigit((unsigned char) digits[0]) && end == digits + 2;
}

/* Converts text with \xFF escapes to bytes; false if it was cut within an escape. */
static bool
read_bytes(const char *text, char **bytes, int *length)
{
	StringInfoData out;
	int value;

	initStringInfo(&out);
	for (const char *at = text; *at != '\0'; at++)
	{
		if (at[0] == '\\' && at[1] == 'x')
		{
			if (!is_hexadecimal(at + 2, &value))
				return false;
			appendStringInfoChar(&out, (char) value);
			at += 3;
		}
		else
			appendStringInfoChar(&out, *at);
	}
	*bytes = out.data;
	*length = out.len;
	return true;
}

/* Does the text match a pattern like "9999-99-99", where 9 is any digit and other characters are literal? */
static bool
has_pattern(const char *text, const char *pattern)
{
	for (; *pattern != '\0'; text++, pattern++)
		if (*pattern == '9' ? !isdigit((unsigned char) *text) : *text != *pattern)
			return false;
	return *text == '\0' || (*text == '.' && strspn(text + 1, "0123456789") == strlen(text + 1));
}

static bool
is_number(const char *text, const char *characters)
{
	const char *digits = *text == '-' ? text + 1 : text;

	return *digits != '\0' && *digits != '-' && strspn(digits, characters) == strlen(digits);
}

static bool
is_value_of(KlusterForm form, const char *text)
{
	char *bytes;
	int length;

	switch (form)
	{
		case KLUSTER_BOOLEAN:
			return strcmp(text, "0") == 0 || strcmp(text, "1") == 0;
		case KLUSTER_INTEGER:
		case KLUSTER_MONEY:
			return is_number(text, "0123456789");
		case KLUSTER_DECIMAL:
			return is_number(text, "0123456789.");
		case KLUSTER_FLOAT:
			return is_number(text, "0123456789.e+-");
		case KLUSTER_DATE:
			return has_pattern(text, "9999-99-99") || has_pattern(text, "9999-99-99 99:99:99");
		case KLUSTER_TIME:
			return has_pattern(text, "99:99:99");
		case KLUSTER_TIMESTAMP:
		case KLUSTER_TIMESTAMPTZ:
			return has_pattern(text, "9999-99-99 99:99:99");
		case KLUSTER_LABEL:
			/* It stands for a character beyond U+FFFF. */
			return strchr(text, '?') == NULL;
		case KLUSTER_UUID:
			return read_bytes(text, &bytes, &length) && length == 16;
		default:
			return true;
	}
}

/* Counts the ways to split `rest` from `column` on, and stores the first one. */
static void
take_apart(Entry *entry, int column, const char *rest)
{
	bool is_last = column == entry->columns - 1;
	const char *end = is_last ? rest + strlen(rest) : strchr(rest, '-');

	for (; end != NULL && entry->ways < 2; end = *end == '\0' ? NULL : strchr(end + 1, '-'))
	{
		entry->parts[column] = pnstrdup(rest, end - rest);
		if (!is_value_of(entry->codecs[column]->mapped.form, entry->parts[column]))
			continue;
		if (!is_last)
			take_apart(entry, column + 1, end + 1);
		else if (++entry->ways == 1)
			memcpy(entry->found, entry->parts, sizeof(char *) * entry->columns);
	}
}

static Datum
read_part(KlusterCodec *codec, char *text)
{
	int length = (int) strlen(text);

	if (codec->mapped.form == KLUSTER_UUID || codec->mapped.form == KLUSTER_BYTES)
		(void) read_bytes(text, &text, &length);
	return kluster_read_value(codec, text, length);
}

/* The first part of the index with the same column, which MySQL has only once. */
static int
first_position(Relation index, int position)
{
	const int16 *columns = index->rd_index->indkey.values;

	for (int i = 0; i < position && columns[position] != 0; i++)
		if (columns[i] == columns[position])
			return i;
	return position;
}

/* Reads the key's values from MySQL's text; false if they are ambiguous. */
static bool
values_of_entry(Relation relation, Relation index, const char *text, Datum *values)
{
	int count = index->rd_index->indnkeyatts;
	Entry entry = {0};
	KlusterForm last;

	entry.codecs = palloc(sizeof(KlusterCodec *) * count);
	entry.parts = palloc(sizeof(char *) * count);
	entry.found = palloc(sizeof(char *) * count);
	for (int i = 0; i < count; i++)
	{
		Oid type;
		int32 modifier;

		kluster_index_value_type(relation, index, i, &type, &modifier);
		if (first_position(index, i) == i)
			entry.codecs[entry.columns++] = kluster_comparand_codec(type, modifier);
	}
	last = entry.codecs[entry.columns - 1]->mapped.form;
	if (strlen(text) + 3 >= SHOWN_BYTES && last != KLUSTER_UUID)
		return false;
	take_apart(&entry, 0, text);
	for (int i = 0, part = 0; i < count && entry.ways == 1; i++)
	{
		int first = first_position(index, i);

		values[i] = first < i ? values[first] : read_part(entry.codecs[part], entry.found[part]);
		part += first == i ? 1 : 0;
	}
	return entry.ways == 1;
}

static int
count_dots(const char *text)
{
	int dots = 0;

	for (; *text != '\0'; text++)
		dots += *text == '.';
	return dots;
}

/* The message ends with 'table.key'. Both names can have dots, and the table can be a copy with another name. */
bool
kluster_names_key(const char *message, const char *table, const char *key)
{
	char *end = psprintf(".%s'", key);
	size_t length = strlen(end);
	const char *names = message;

	for (const char *next = message; (next = strstr(next, "' for key '")) != NULL; next++)
		names = next;
	return strlen(message) >= length && strcmp(message + strlen(message) - length, end) == 0 &&
		   count_dots(names) <= count_dots(table) + count_dots(end);
}

/* Opens the index that MySQL names; NULL if PostgreSQL has no such index. */
static Relation
violated_index(Relation relation, const char *message)
{
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (index->rd_index->indisunique &&
			kluster_names_key(message, kluster_table(RelationGetRelid(relation))->table,
							  kluster_remote_key_name(index)))
			return index;
		index_close(index, AccessShareLock);
	}
	return NULL;
}

void
kluster_raise_duplicate(Relation relation, Relation index, const char *key)
{
	kluster_before_duplicate_error(RelationGetRelid(relation));
	ereport(ERROR,
			(errcode(ERRCODE_UNIQUE_VIOLATION),
			 errmsg("duplicate key value violates unique constraint \"%s\"", RelationGetRelationName(index)),
			 key == NULL ? 0 : errdetail("Key %s already exists.", key),
			 errtableconstraint(relation, RelationGetRelationName(index))));
}

static bool
values_of_message(Relation relation, Relation index, const char *text, Datum *values, bool *nulls)
{
	if (kluster_enforcer(index) == KLUSTER_BY_DIGEST)
		return kluster_find_digest(kluster_remote_key_name(index), text, values, nulls);
	/* An earlier index with NULLS NOT DISTINCT or digests has other columns in MySQL. */
	return !index->rd_index->indnullsnotdistinct && !kluster_has_digests(index) &&
		   values_of_entry(relation, index, text, values);
}

/* The duplicate as "(a)=(1)"; NULL if it is not known, or the user may not see it. `row` can be NULL. */
static char *
duplicate_key(Relation relation, Relation index, TupleTableSlot *row, const char *message)
{
	char *text = part_of_message(message, "Duplicate entry '", "' for key '");
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS] = {false};

	if (row != NULL)
		kluster_values_for_error(index, row, values, nulls);
	else if (text == NULL || !values_of_message(relation, index, text, values, nulls))
		return NULL;
	return BuildIndexValueDescription(index, values, nulls);
}

static void
raise_duplicate(Relation relation, TupleTableSlot *row, const char *message)
{
	Relation index = violated_index(relation, message);

	if (index == NULL)
		ereport(ERROR, (errcode(ERRCODE_UNIQUE_VIOLATION),
						errmsg("duplicate key value violates a unique constraint of table \"%s\"",
							   RelationGetRelationName(relation)),
						errdetail("%s", message), errtable(relation)));
	kluster_raise_duplicate(relation, index, duplicate_key(relation, index, row, message));
}

/* The column that MySQL names; 0 if the table has no such column. */
static AttrNumber
named_column(Relation relation, const char *message)
{
	char *name = part_of_message(message, "olumn '", "'");

	for (int i = 0; name != NULL && i < RelationGetDescr(relation)->natts; i++)
		if (!TupleDescAttr(RelationGetDescr(relation), i)->attisdropped &&
			strcmp(kluster_written_name(RelationGetRelid(relation), (AttrNumber) (i + 1)), name) == 0)
			return (AttrNumber) (i + 1);
	return 0;
}

static const char *
overflow_of(const KlusterType *type)
{
	switch (type->type)
	{
		case INT2OID:
			return "smallint out of range";
		case INT4OID:
			return "integer out of range";
		case INT8OID:
			return "bigint out of range";
		case OIDOID:
			return "OID out of range";
		case NUMERICOID:
			return "numeric field overflow";
		default:
			return "value out of range: overflow";
	}
}

static void
raise_overflow(Relation relation, AttrNumber attribute)
{
	Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), attribute - 1);
	KlusterType type;
	int precision;
	int scale;

	kluster_require_type(column->atttypid, column->atttypmod, NameStr(column->attname), &type);
	precision = ((type.typmod - VARHDRSZ) >> 16) & 0xffff;
	scale = (type.typmod - VARHDRSZ) & 0x7ff;
	ereport(ERROR,
			(errcode(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE), errmsg("%s", overflow_of(&type)),
			 type.type != NUMERICOID
				 ? 0
				 : errdetail(
					   "A field with precision %d, scale %d must round to an absolute value less than %s%d.",
					   precision, scale, precision > scale ? "10^" : "",
					   precision > scale ? precision - scale : 1)));
}

static void
raise_about_column(Relation relation, AttrNumber attribute, unsigned int code)
{
	Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), attribute - 1);

	if (code == ER_WARN_DATA_OUT_OF_RANGE)
		raise_overflow(relation, attribute);
	if (code == ER_BAD_NULL_ERROR)
		ereport(ERROR, (errcode(ERRCODE_NOT_NULL_VIOLATION),
						errmsg("null value in column \"%s\" of relation \"%s\" violates not-null constraint",
							   NameStr(column->attname), RelationGetRelationName(relation)),
						errtablecol(relation, attribute)));
	/*
	 * The same SQLSTATE as for a row that is too large for an index. Length limits in the column's definition
	 * were checked earlier.
	 */
	ereport(
		ERROR,
		(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
		 errmsg("value too long for column \"%s\" of relation \"%s\"", NameStr(column->attname),
				RelationGetRelationName(relation)),
		 errhint(
			 "A key of an earlier version limits the length of its columns. REINDEX TABLE removes the limit."),
		 errtablecol(relation, attribute)));
}

static void
raise_failed_check(Relation relation, const char *message)
{
	char *name = part_of_message(message, "heck constraint '", "'");

	if (name != NULL)
		ereport(ERROR, (errcode(ERRCODE_CHECK_VIOLATION),
						errmsg("new row for relation \"%s\" violates check constraint \"%s\"",
							   RelationGetRelationName(relation), name),
						errtableconstraint(relation, name)));
}

void
kluster_raise_violation(Oid relid, TupleTableSlot *row, unsigned int code, const char *message)
{
	Relation relation;
	AttrNumber column;

	if (code == ER_DATA_OUT_OF_RANGE && strstr(message, "18446744073709551615 + ") != NULL)
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("a unique index of table \"%s\" with lower() cannot contain this row",
					get_rel_name(relid)),
			 errdetail(
				 "It has a letter that came to Unicode after version 9, which the shard cannot convert.")));
	if (code != ER_DUP_ENTRY && code != ER_BAD_NULL_ERROR && code != ER_DATA_TOO_LONG &&
		code != ER_WARN_DATA_OUT_OF_RANGE && code != CHECK_IS_VIOLATED)
		return;
	relation = table_open(relid, AccessShareLock);
	if (code == ER_DUP_ENTRY)
		raise_duplicate(relation, row, message);
	if (code == CHECK_IS_VIOLATED)
		raise_failed_check(relation, message);
	column = named_column(relation, message);
	if (column != 0)
		raise_about_column(relation, column, code);
	table_close(relation, AccessShareLock);
}

void
kluster_raise_duplicated(Relation relation, Relation index, const char *key)
{
	ereport(ERROR,
			(errcode(ERRCODE_UNIQUE_VIOLATION),
			 errmsg("could not create unique index \"%s\"", RelationGetRelationName(index)),
			 key == NULL ? errdetail("Duplicate keys exist.") : errdetail("Key %s is duplicated.", key),
			 errtableconstraint(relation, RelationGetRelationName(index))));
}

static void
raise_unfit_index(Relation relation, const char *message)
{
	Relation index = violated_index(relation, message);

	if (index != NULL)
		kluster_raise_duplicated(relation, index, duplicate_key(relation, index, NULL, message));
}

static void
raise_too_long(Relation relation, AttrNumber attribute)
{
	Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), attribute - 1);
	int32 modifier = column->atttypmod;
	Oid type = getBaseTypeAndTypmod(column->atttypid, &modifier);

	ereport(ERROR,
			(errcode(ERRCODE_STRING_DATA_RIGHT_TRUNCATION),
			 modifier < 0
				 ? errmsg("a value of column \"%s\" is too long for an index", NameStr(column->attname))
				 : errmsg("value too long for type %s", format_type_with_typemod(type, modifier))));
}

void
kluster_raise_unfit_rows(Oid relid, int sqlstate, const char *message)
{
	Relation relation;
	AttrNumber column;

	if (sqlstate != ERRCODE_UNIQUE_VIOLATION && sqlstate != ERRCODE_STRING_DATA_RIGHT_TRUNCATION &&
		sqlstate != ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE)
		return;
	relation = table_open(relid, AccessShareLock);
	column = named_column(relation, message);
	if (sqlstate == ERRCODE_UNIQUE_VIOLATION)
		raise_unfit_index(relation, message);
	else if (column != 0 && sqlstate == ERRCODE_STRING_DATA_RIGHT_TRUNCATION)
		raise_too_long(relation, column);
	else if (column != 0)
		raise_overflow(relation, column);
	table_close(relation, AccessShareLock);
}

bool
kluster_may_show_columns(Oid relid, const AttrNumber *columns, int count)
{
	if (check_enable_rls(relid, InvalidOid, true) == RLS_ENABLED)
		return false;
	if (pg_class_aclcheck(relid, GetUserId(), ACL_SELECT) == ACLCHECK_OK)
		return true;
	for (int i = 0; i < count; i++)
		if (pg_attribute_aclcheck(relid, columns[i], GetUserId(), ACL_SELECT) != ACLCHECK_OK)
			return false;
	return true;
}
