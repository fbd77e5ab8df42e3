/* find.c: reads the rows that match a condition, without locks. */
#include "postgres.h"

#include "utils/lsyscache.h"

#include "read/locking/locker.h"
#include "read/locking/stamps.h"
#include "read/row_digest.h"
#include "remote/connection.h"
#include "remote/connections/level.h"
#include "remote/transactions/isolation.h"
#include "remote/transactions/snapshot.h"

struct KlusterFinder
{
	KlusterRowLocker *locker;
	List *results; /* that have more rows */
	HTAB *seen;	   /* NULL: there are no duplicates */
};

/* Outside of the transaction: the committed rows, and its own. Without stamps these cannot be told from those of other open transactions. */
static void
find_newest(KlusterFinder *finder, const char *sql)
{
	const KlusterRowLocker *locker = finder->locker;
	const char *own =
		locker->table->has_stamps ? psprintf(" AND " KLUSTER_ROW_VERSION " = %u", kluster_own_version()) : "";

	finder->seen = kluster_make_digests();
	finder->results = list_make1(
		kluster_query(kluster_ddl_connection(locker->shard),
					  psprintf("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; %s%s", sql, own)));
	finder->results = lappend(finder->results, kluster_query(kluster_ddl_connection(locker->shard), sql));
}

KlusterFinder *
kluster_find_rows(KlusterRowLocker *locker, const KlusterRowSearch *search)
{
	KlusterFinder *finder = palloc0(sizeof(KlusterFinder));
	KlusterConnection *connection = search->shares_snapshot ? kluster_connection_in_snapshot(locker->shard)
															: kluster_connection(locker->shard, KLUSTER_READ);
	KlusterConnection *aside = search->shares_snapshot ? kluster_snapshot_aside(locker->shard) : NULL;
	const char *sql =
		psprintf("SELECT %s, %s%s%s FROM %s AS %s WHERE (%s)", kluster_identity_fields(locker),
				 search->keeps_keys == NULL ? "1" : search->keeps_keys, locker->fields == NULL ? "" : ", ",
				 locker->fields == NULL ? "" : locker->fields, locker->name, locker->alias,
				 search->condition);

	finder->locker = locker;
	if (kluster_uses_snapshots() && search->needs_newest)
	{
		kluster_await(connection);
		find_newest(finder, sql);
		return finder;
	}
	if (kluster_uses_snapshots())
	{
		kluster_require_table_in_snapshot(locker->relid, locker->shard);
		kluster_before_read(&(KlusterRead){locker->shard, sql, locker->relid, true});
	}
	if (aside == NULL || search->needs_own_changes)
		finder->results = list_make1(kluster_query_start(connection, sql, kluster_writing_level()));
	if (aside != NULL)
		finder->results = lappend(finder->results, kluster_query_start(aside, sql, kluster_writing_level()));
	if (list_length(finder->results) > 1)
		finder->seen = kluster_make_digests();
	return finder;
}

List *
kluster_next_found(KlusterFinder *finder)
{
	int first = kluster_identity_width(finder->locker) + 1;
	List *rows = NIL;
	char **values;
	unsigned long *lengths;

	while (finder->results != NIL && list_length(rows) < KLUSTER_LOCKED_ROWS)
	{
		KlusterResult *result = linitial(finder->results);
		KlusterFoundRow row;

		if (!kluster_fetch(result, &values, &lengths))
		{
			kluster_close(result);
			finder->results = list_delete_first(finder->results);
			continue;
		}
		row = kluster_read_identity(finder->locker, values, lengths);
		row.changes_key = values[first - 1][0] == '0';
		row.digest = kluster_digest_fields(finder->locker, values + first, lengths + first,
										   kluster_columns(result) - first);
		if (row.key == NULL)
			ereport(ERROR, (errcode(ERRCODE_NOT_NULL_VIOLATION),
							errmsg("a row of foreign table \"%s\" has a NULL in its key",
								   get_rel_name(finder->locker->relid)),
							errhint("Give the option key only to the columns of its primary key in MySQL.")));
		if (finder->seen == NULL || kluster_note(finder->seen, row.key, (int) strlen(row.key)))
			rows = lappend(rows, memcpy(palloc(sizeof(row)), &row, sizeof(row)));
	}
	return rows;
}

void
kluster_end_finder(KlusterFinder *finder)
{
	for (; finder->results != NIL; finder->results = list_delete_first(finder->results))
		kluster_close(linitial(finder->results));
	hash_destroy(finder->seen);
	finder->seen = NULL;
}
