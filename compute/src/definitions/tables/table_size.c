/*
 * table_size.c: how large tables are on their shards.
 */
#include "postgres.h"

#include "base/ddl_settings.h"
#include "definitions/tables/table_size.h"
#include "remote/connection.h"
#include "remote/statements/metadata.h"
#include "table/mirrors.h"
#include "table/shape_text.h"

/* This much data takes as long to copy as one short row. */
#define BYTES_PER_ROW 2048

/* Otherwise MySQL answers from a cache, for a day. */
#define FRESH_STATISTICS "SET SESSION information_schema_stats_expiry = 0; "

static uint32
shard_of(const KlusterTableShape *place)
{
	return place->mirrored ? kluster_first_mirror() : place->shard;
}

static uint64
ask_number(const KlusterTableShape *place, const char *sql)
{
	KlusterResult *result = kluster_query(kluster_ddl_connection(shard_of(place)), sql);
	char **values;
	unsigned long *lengths;
	uint64 number = 0;

	while (kluster_fetch(result, &values, &lengths))
		number = values[0] == NULL ? 0 : strtoull(values[0], NULL, 10);
	kluster_close(result);
	return number;
}

static uint64
ask_statistics(const KlusterTableShape *place, const char *column)
{
	return ask_number(
		place,
		psprintf(FRESH_STATISTICS
				 "SELECT %s FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s",
				 column, kluster_literal(place->database), kluster_literal(place->table)));
}

/* Rows are counted, because the statistics of a table that was just filled are too low. */
bool
kluster_are_large(const List *places)
{
	int64 left = kluster_small_table_rows;
	const ListCell *cell;

	foreach(cell, places)
	{
		const KlusterTableShape *place = lfirst(cell);
		uint64 rows =
			ask_number(place, psprintf("SELECT COUNT(*) FROM (SELECT 1 FROM %s LIMIT " INT64_FORMAT ") AS t",
									   kluster_table_text(place->database, place->table), left + 1));
		uint64 data = rows == 0 || rows > left ? 0 : ask_statistics(place, "DATA_LENGTH") / BYTES_PER_ROW;

		left -= (int64) Max(rows, data);
		if (left < 0)
			return true;
	}
	return false;
}

bool
kluster_is_large(const KlusterTableShape *place)
{
	return kluster_are_large(list_make1(unconstify(KlusterTableShape *, place)));
}

uint64
kluster_estimated_rows(const KlusterTableShape *place)
{
	return ask_statistics(place, "TABLE_ROWS");
}

/* The tables are in one database of a shard. */
static List *
neighbours_with_rows(const List *places, uint64 least)
{
	const KlusterTableShape *first = linitial(places);
	StringInfo names = makeStringInfo();
	List *found = NIL;
	const ListCell *cell;
	KlusterResult *result;
	char **values;
	unsigned long *lengths;

	foreach(cell, places)
		appendStringInfo(names, "%s%s", names->len == 0 ? "" : ", ",
						 kluster_literal(((const KlusterTableShape *) lfirst(cell))->table));
	result = kluster_query(kluster_ddl_connection(shard_of(first)),
						   psprintf(FRESH_STATISTICS
									"SELECT TABLE_NAME, IFNULL(TABLE_ROWS, 0) FROM information_schema.TABLES"
									" WHERE TABLE_SCHEMA = %s AND TABLE_NAME IN (%s)",
									kluster_literal(first->database), names->data));
	while (kluster_fetch(result, &values, &lengths))
		foreach(cell, strtoull(values[1], NULL, 10) >= least ? places : NIL)
			if (strcmp(((const KlusterTableShape *) lfirst(cell))->table, values[0]) == 0)
				found = lappend(found, lfirst(cell));
	kluster_close(result);
	return found;
}

List *
kluster_tables_with_rows(const List *places, uint64 least)
{
	List *found = NIL;

	while (places != NIL)
	{
		const KlusterTableShape *first = linitial(places);
		List *neighbours = NIL;
		const ListCell *cell;

		foreach(cell, places)
			if (shard_of(lfirst(cell)) == shard_of(first) &&
				strcmp(((const KlusterTableShape *) lfirst(cell))->database, first->database) == 0)
				neighbours = lappend(neighbours, lfirst(cell));
		found = list_concat(found, neighbours_with_rows(neighbours, least));
		places = list_difference_ptr(places, neighbours);
	}
	return found;
}
