/*
 * history.c: writes, merges and reads the slices. Times are PostgreSQL's: µs since the year 2000.
 */
#include "postgres.h"

#include "common/pg_prng.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "activity/statements/history.h"
#include "base/quote.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

#define SLICES "kluster_statement_slices"

/* The statements that keep their own counts in a merged slice. */
#define MOST_MERGED 500

/* After a long pause, the rest is merged in later rounds. */
#define MOST_MERGES 20

/* Slices that are older than `age` are merged into slices of `seconds`. */
static const struct
{
	int64 age;
	int seconds;
} tiers[] = {{5 * USECS_PER_MINUTE, 60}, {3 * USECS_PER_HOUR, 600}, {USECS_PER_DAY, 3600}};

typedef struct Key
{
	TimestampTz last_at;
	uint64 token;
} Key;

bool
kluster_has_history(void)
{
	/* The manager grants it after the other tables of statements. */
	return kluster_metadata_has(SLICES);
}

static char *
replacement(HTAB *slice, int seconds, uint64 token)
{
	const KlusterTopology *topology;
	TimestampTz first_at;
	TimestampTz last_at;
	StringInfo content = kluster_write_slice(slice, &first_at, &last_at);
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfo(&sql, "REPLACE INTO %s", kluster_metadata_table(SLICES));
	topology = kluster_topology();
	appendStringInfo(&sql,
					 " (cluster_id, last_at, token, first_at, comp_id, comp_name, seconds, content)"
					 " VALUES (%u, " INT64_FORMAT ", " UINT64_FORMAT ", " INT64_FORMAT ", %u, %s, %d, ",
					 topology->cluster_id, last_at, token, first_at, topology->comp_id,
					 kluster_literal(topology->comp_name), seconds);
	kluster_append_bytes(&sql, content->data, content->len);
	appendStringInfoChar(&sql, ')');
	return sql.data;
}

char *
kluster_slice_statement(HTAB *slice)
{
	return replacement(slice, 0, pg_prng_uint64(&pg_global_prng_state));
}

static KlusterResult *
query_slices(const char *condition)
{
	char *table = kluster_metadata_table(SLICES);

	return kluster_query(
		kluster_metadata_connection(),
		psprintf("SELECT last_at, token, comp_name, content FROM %s WHERE cluster_id = %u AND %s", table,
				 kluster_topology()->cluster_id, condition));
}

static StringInfoData
content_of(char **values, const unsigned long *lengths)
{
	return (StringInfoData){.data = values[3], .len = (int) lengths[3]};
}

static char *
own_slices_below(int seconds)
{
	return psprintf("comp_id = %u AND seconds < %d", kluster_topology()->comp_id, seconds);
}

/* The merged slice takes the key of the last one. So a merge that is repeated writes the same row. */
static void
merge(TimestampTz start, int seconds)
{
	char *condition = psprintf("%s AND last_at >= " INT64_FORMAT " AND last_at < " INT64_FORMAT,
							   own_slices_below(seconds), start, start + seconds * USECS_PER_SEC);
	KlusterResult *result = query_slices(psprintf("%s ORDER BY last_at, token", condition));
	HTAB *slice = kluster_make_slice();
	Key last = {0};
	KlusterSliceRow row;
	char **values;
	unsigned long *lengths;
	char *table;

	while (kluster_fetch(result, &values, &lengths))
	{
		StringInfoData content = content_of(values, lengths);

		last = (Key){(TimestampTz) kluster_number_of(values[0]), kluster_number_of(values[1])};
		while (kluster_read_slice_row(&content, last.last_at, &row))
			(void) kluster_add_to_slice(slice, row.id, &row.counts);
		kluster_trim_slice(slice, 4 * MOST_MERGED);
	}
	kluster_close(result);
	if (hash_get_num_entries(slice) == 0)
		return;
	kluster_trim_slice(slice, MOST_MERGED);
	table = kluster_metadata_table(SLICES);
	condition = psprintf("cluster_id = %u AND %s", kluster_topology()->cluster_id, condition);
	/* After an error the reporter closes the connection, which rolls this back. */
	kluster_execute(kluster_metadata_connection(),
					psprintf("START TRANSACTION; DELETE FROM %s WHERE %s; %s; COMMIT", table, condition,
							 replacement(slice, seconds, last.token)),
					NULL);
}

/* Returns false if no slice is old enough. */
static bool
merge_oldest(int64 age, int seconds)
{
	int64 width = seconds * USECS_PER_SEC;
	char *table = kluster_metadata_table(SLICES);
	char *own = own_slices_below(seconds);
	const char *oldest = kluster_metadata_value(psprintf(
		"SELECT MIN(last_at) FROM %s WHERE cluster_id = %u AND %s AND last_at BETWEEN 0 AND " INT64_FORMAT,
		table, kluster_topology()->cluster_id, own, (GetCurrentTimestamp() - age) / width * width - 1));

	if (oldest != NULL)
		merge((TimestampTz) kluster_number_of(oldest) / width * width, seconds);
	return oldest != NULL;
}

void
kluster_age_history(void)
{
	char *table = kluster_metadata_table(SLICES);
	char *expired = psprintf("%s WHERE cluster_id = %u AND last_at < " INT64_FORMAT, table,
							 kluster_topology()->cluster_id,
							 GetCurrentTimestamp() - KLUSTER_HISTORY_DAYS * USECS_PER_DAY);
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster merge", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller;
	int merges = 0;

	if (kluster_metadata_value(psprintf("SELECT 1 FROM %s LIMIT 1", expired)) != NULL)
		(void) kluster_metadata_execute(psprintf("DELETE FROM %s LIMIT 1000", expired));
	caller = MemoryContextSwitchTo(context);
	/* The longest first, so that very old slices are merged only once. */
	for (int i = lengthof(tiers) - 1; i >= 0; i--)
		for (; merges < MOST_MERGES && merge_oldest(tiers[i].age, tiers[i].seconds); merges++)
			MemoryContextReset(context);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
}

static int
position_of(List **names, const char *name)
{
	ListCell *cell;

	foreach(cell, *names)
		if (strcmp(lfirst(cell), name) == 0)
			return foreach_current_index(cell);
	*names = lappend(*names, pstrdup(name));
	return list_length(*names) - 1;
}

HTAB *
kluster_read_history(TimestampTz since, TimestampTz until, HTAB *known, List **nodes)
{
	KlusterResult *result =
		query_slices(psprintf("last_at >= " INT64_FORMAT " AND first_at <= " INT64_FORMAT, since, until));
	HTAB *sum = kluster_make_slice();
	KlusterSliceRow row;
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		StringInfoData content = content_of(values, lengths);
		int node = position_of(nodes, values[2]);

		CHECK_FOR_INTERRUPTS();
		while (kluster_read_slice_row(&content, (TimestampTz) kluster_number_of(values[0]), &row))
		{
			KlusterSliceRow *total;

			if (row.counts.sums.last_at < since || row.counts.sums.first_at > until)
				continue;
			if (hash_search(known, &row.id, HASH_FIND, NULL) == NULL)
				row.id = KLUSTER_OTHER_STATEMENTS;
			total = kluster_add_to_slice(sum, row.id, &row.counts);
			total->nodes = bms_add_member(total->nodes, node);
		}
	}
	kluster_close(result);
	return sum;
}
