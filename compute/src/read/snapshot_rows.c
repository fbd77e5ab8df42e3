/*
 * snapshot_rows.c: finds the keys of rows without locks, and compares locked rows with the snapshot.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/deparse.h"
#include "read/row_digest.h"
#include "read/snapshot_rows.h"
#include "remote/transactions/isolation.h"
#include "table/mirrors.h"
#include "table/row_stamps.h"

/* Rows in one portion. With far more, MySQL's optimizer would give up on searching for each of them. */
#define PORTION 1000

struct KlusterValueReader
{
	MemoryContext portion;
	const char *columns;
	int count;
	KlusterCodec **codecs; /* NULL for the number of a row */
	List *results;		   /* that have more rows */
};

const KlusterNewestQuery *kluster_newest_queries = NULL;

bool
kluster_needs_newest_rows(const EState *estate)
{
	for (const KlusterNewestQuery *query = kluster_newest_queries; query != NULL; query = query->outer)
		if (estate->es_sourceText != NULL && strcmp(estate->es_sourceText, query->text) == 0)
			return true;
	return false;
}

static KlusterRows
rows_with_alias(Oid relid, const char *alias, const char *condition)
{
	const KlusterTable *table = kluster_table(relid);
	StringInfoData name;

	initStringInfo(&name);
	kluster_append_table(&name, table);
	appendStringInfo(&name, " AS %s", alias);
	return (KlusterRows){relid, kluster_reading_shard(table->shard), name.data, alias, condition};
}

KlusterRows
kluster_rows_of(Oid relid, const char *condition)
{
	return rows_with_alias(relid, "r0", condition);
}

static char *
text_before(const char *text, const char *separator)
{
	return pnstrdup(text, kluster_find_outside(text, separator) - text);
}

KlusterRows
kluster_rows_in(Oid relid, const char *text)
{
	char *rows = text_before(text_before(text_before(text, " FOR "), " LIMIT "), " ORDER BY ");
	const char *where = kluster_find_outside(rows, " WHERE ");
	const char *as = kluster_find_outside(pnstrdup(rows, where - rows), " AS ");

	return rows_with_alias(relid, *as == '\0' ? "r0" : text_before(as + strlen(" AS "), " "),
						   *where == '\0' ? "TRUE" : where + strlen(" WHERE "));
}

bool
kluster_has_row_keys(Oid relid)
{
	return !bms_is_empty(kluster_key_columns(relid)) || kluster_table(relid)->row_column != NULL;
}

Bitmapset *
kluster_unique_columns(Oid relid)
{
	Relation relation = table_open(relid, AccessShareLock);
	Bitmapset *columns = kluster_key_columns(relid);
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		for (int i = 0; index->rd_index->indisunique && i < index->rd_index->indnkeyatts; i++)
			if (index->rd_index->indkey.values[i] > 0)
				columns = bms_add_member(columns, index->rd_index->indkey.values[i]);
		index_close(index, AccessShareLock);
	}
	table_close(relation, AccessShareLock);
	return columns;
}

/* The number of a row stands for the primary key if there is none. */
static char *
names_of(Oid relid, const Bitmapset *columns)
{
	const char *row_column = kluster_table(relid)->row_column;
	StringInfoData names;

	initStringInfo(&names);
	if (row_column != NULL && bms_is_empty(kluster_key_columns(relid)))
		kluster_append_identifier(&names, row_column);
	for (int column = -1; (column = bms_next_member(columns, column)) >= 0;)
	{
		if (names.len > 0)
			appendStringInfoChar(&names, ',');
		kluster_append_identifier(&names, kluster_column_name(relid, (AttrNumber) column));
	}
	return names.data;
}

char *
kluster_key_names(Oid relid)
{
	return names_of(relid, kluster_key_columns(relid));
}

static KlusterCodec *
codec_of(Oid relid, AttrNumber column)
{
	Oid type;
	int32 modifier;
	Oid collation;

	get_atttypetypmodcoll(relid, column, &type, &modifier, &collation);
	return kluster_codec(type, modifier);
}

static KlusterValueReader *
new_reader(const char *columns, int count)
{
	KlusterValueReader *reader = palloc0(sizeof(KlusterValueReader));

	reader->portion = AllocSetContextCreate(CurrentMemoryContext, "kluster keys", ALLOCSET_DEFAULT_SIZES);
	reader->columns = columns;
	reader->count = count;
	reader->codecs = palloc0(sizeof(KlusterCodec *) * count);
	return reader;
}

static char *
select_text(const KlusterRows *rows, const char *columns)
{
	return psprintf("SELECT %s FROM %s WHERE %s", columns, rows->table, rows->condition);
}

KlusterValueReader *
kluster_read_keys(const KlusterRows *rows)
{
	Bitmapset *keys = kluster_key_columns(rows->relid);
	KlusterValueReader *reader = new_reader(kluster_key_names(rows->relid), Max(bms_num_members(keys), 1));
	KlusterRead read = {rows->shard, select_text(rows, reader->columns), rows->relid, true};
	KlusterConnection *connection = kluster_connection(rows->shard, KLUSTER_READ);

	for (int i = 0, key = -1; (key = bms_next_member(keys, key)) >= 0; i++)
		reader->codecs[i] = codec_of(rows->relid, (AttrNumber) key);

	kluster_require_table_in_snapshot(rows->relid, rows->shard);
	kluster_before_read(&read);
	reader->results = list_make1(kluster_query(connection, read.sql));
	return reader;
}

/* NULL if one of the values is NULL. */
static char *
row_text(const KlusterValueReader *reader, char **values, const unsigned long *lengths)
{
	StringInfoData text;

	initStringInfo(&text);
	for (int i = 0; i < reader->count; i++)
	{
		KlusterCodec *codec = reader->codecs[i];

		if (values[i] == NULL)
			return NULL;
		appendStringInfoChar(&text, i == 0 ? '(' : ',');
		if (codec == NULL)
			appendStringInfo(&text, UINT64_FORMAT, (uint64) strtoull(values[i], NULL, 10));
		else
			kluster_append_value(&text, codec, kluster_read_value(codec, values[i], lengths[i]));
	}
	appendStringInfoChar(&text, ')');
	return text.data;
}

List *
kluster_next_values(KlusterValueReader *reader)
{
	MemoryContext caller = MemoryContextSwitchTo(reader->portion);
	List *texts = NIL;
	char **values;
	unsigned long *lengths;

	MemoryContextReset(reader->portion);
	while (reader->results != NIL && list_length(texts) < PORTION)
	{
		char *text;

		if (!kluster_fetch(linitial(reader->results), &values, &lengths))
		{
			kluster_close(linitial(reader->results));
			reader->results = list_delete_first(reader->results);
			continue;
		}
		text = row_text(reader, values, lengths);
		if (text != NULL)
			texts = lappend(texts, text);
	}
	MemoryContextSwitchTo(caller);
	return texts;
}

char *
kluster_has_values(const char *columns, const List *values)
{
	StringInfoData condition;
	const ListCell *cell;

	initStringInfo(&condition);
	appendStringInfo(&condition, "(%s) IN ", columns);
	foreach(cell, values)
		appendStringInfo(&condition, "%c%s", foreach_current_index(cell) == 0 ? '(' : ',',
						 (const char *) lfirst(cell));
	appendStringInfoChar(&condition, ')');
	return condition.data;
}

char *
kluster_next_keys(KlusterValueReader *reader)
{
	List *keys = kluster_next_values(reader);
	MemoryContext caller = MemoryContextSwitchTo(reader->portion);
	char *condition = keys == NIL ? NULL : kluster_has_values(reader->columns, keys);

	MemoryContextSwitchTo(caller);
	return condition;
}

char *
kluster_key_hint(const KlusterRows *rows)
{
	return psprintf("INDEX(%s PRIMARY)", rows->alias);
}

void
kluster_raise_concurrent_update(void)
{
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("could not serialize access due to concurrent update")));
}

/* What follows the first column of a query for the rows. `*` leaves out the number and the stamps of a row. */
static char *
compared_text(const KlusterRows *rows)
{
	char *named = names_of(rows->relid, NULL);

	return psprintf("%s%s%s,%s.* FROM %s WHERE %s", named[0] == '\0' ? "" : ",", named,
					kluster_table(rows->relid)->has_stamps ? "," KLUSTER_BIRTH "," KLUSTER_ROW_VERSION : "",
					rows->alias, rows->table, rows->condition);
}

/* Adds each row to the sum that its first column names. */
static void
read_sums(KlusterConnection *connection, const char *sql, KlusterRowSum *sums)
{
	KlusterResult *result = kluster_query(connection, sql);
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
		kluster_add_to_sum(&sums[values[0][0] == '1'], values + 1, lengths + 1, kluster_columns(result) - 1);
	kluster_close(result);
}

bool
kluster_lock_unchanged(const KlusterRows *rows, KlusterLocking locking, const char *clause)
{
	KlusterConnection *connection = kluster_connection(rows->shard, KLUSTER_WRITE);
	const char *hint =
		kluster_has_row_keys(rows->relid) ? psprintf("/*+ %s */ ", kluster_key_hint(rows)) : "";
	char *compared = compared_text(rows);
	KlusterRowSum sums[2] = {{0, 0}, {0, 0}};

	kluster_require_table_in_snapshot(rows->relid, rows->shard);

	read_sums(connection,
			  psprintf("(SELECT %s0%s) UNION ALL (SELECT %s1%s%s)", hint, compared, hint, compared, clause),
			  sums);
	if (sums[0].count == sums[1].count && sums[0].sum == sums[1].sum)
		return sums[0].count > 0;
	if (sums[1].count == 0 && strstr(clause, "SKIP LOCKED") != NULL &&
		kluster_has_row(kluster_ddl_connection(rows->shard), select_text(rows, "1")))
		return false;
	if (locking == KLUSTER_LOCK_FOR_CHANGE && sums[1].count < sums[0].count)
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("could not serialize access due to concurrent delete")));
	kluster_raise_concurrent_update();
	return false;
}

bool
kluster_lock_all_unchanged(const KlusterRows *rows, KlusterLocking locking, const char *clause)
{
	KlusterRows portion = *rows;
	KlusterValueReader *reader;
	bool found = false;

	if (!kluster_has_row_keys(rows->relid))
		return kluster_lock_unchanged(rows, locking, clause);
	reader = kluster_read_keys(rows);
	while ((portion.condition = kluster_next_keys(reader)) != NULL)
		found = kluster_lock_unchanged(&portion, locking, clause) || found;
	return found;
}
