/*
 * table_size.c: how large tables are on their shards.
 */
#include "postgres.h"

#include "base/ddl_settings.h"
#include "base/quote.h"
#include "definitions/tables/table_size.h"
#include "remote/connection.h"
#include "table/mirrors.h"
#include "table/shape_text.h"

/* This much data takes as long to copy as one short row. */
#define BYTES_PER_ROW 2048

static uint64
ask_number(const KlusterTableShape *place, const char *sql)
{
	KlusterResult *result =
		kluster_query(kluster_ddl_connection(place->mirrored ? kluster_first_mirror() : place->shard), sql);
	char **values;
	unsigned long *lengths;
	uint64 number = 0;

	while (kluster_fetch(result, &values, &lengths))
		number = values[0] == NULL ? 0 : strtoull(values[0], NULL, 10);
	kluster_close(result);
	return number;
}

/* Otherwise MySQL answers from a cache, for a day. */
static uint64
ask_statistics(const KlusterTableShape *place, const char *column)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfo(&sql, "SELECT %s FROM information_schema.TABLES WHERE TABLE_SCHEMA = ", column);
	kluster_append_literal(&sql, place->database, strlen(place->database));
	appendStringInfoString(&sql, " AND TABLE_NAME = ");
	kluster_append_literal(&sql, place->table, strlen(place->table));
	kluster_execute(kluster_ddl_connection(place->mirrored ? kluster_first_mirror() : place->shard),
					"SET SESSION information_schema_stats_expiry = 0", NULL);
	return ask_number(place, sql.data);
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
