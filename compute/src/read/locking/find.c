/* find.c: reads the rows that match a condition, without locks. */
#include "postgres.h"

#include "utils/lsyscache.h"

#include "read/locking/locker.h"
#include "read/locking/row_list.h"
#include "read/locking/stamps.h"
#include "read/row_digest.h"
#include "remote/connection.h"
#include "remote/connections/level.h"
#include "remote/statements/result.h"
#include "remote/statements/together.h"
#include "remote/transactions/isolation.h"
#include "remote/transactions/snapshot.h"
#include "table/table_shape.h"

struct KlusterFinder
{
	KlusterRowLocker *locker;
	List *queries; /* KlusterPartQueries */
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

/* 0 if it may have other fields than the identity, or a table that a user has mapped. */
static uint64
types_of(const KlusterRowLocker *locker)
{
	uint64 types = kluster_with_field_type(0, locker->table->has_stamps, 0);
	const ListCell *cell;

	if (locker->fields != NULL || !kluster_is_managed(locker->relid))
		return 0;
	foreach(cell, locker->key_numbers)
	{
		Oid type;
		int32 typmod;
		Oid collation;

		get_atttypetypmodcoll(locker->relid, (AttrNumber) lfirst_int(cell), &type, &typmod, &collation);
		types = kluster_with_field_type(types, type, typmod);
	}
	return types;
}

static void
add_query(KlusterFinder *finder, KlusterConnection *connection, const char *sql)
{
	KlusterPartQuery *query = palloc(sizeof(KlusterPartQuery));

	*query = (KlusterPartQuery){.connection = connection, .sql = sql, .context = CurrentMemoryContext};
	finder->queries = lappend(finder->queries, query);
}

KlusterFinder *
kluster_prepare_finder(KlusterRowLocker *locker, const KlusterRowSearch *search)
{
	KlusterFinder *finder = palloc0(sizeof(KlusterFinder));
	KlusterConnection *connection = search->shares_snapshot ? kluster_connection_in_snapshot(locker->shard)
															: kluster_connection(locker->shard, KLUSTER_READ);
	KlusterConnection *aside = search->shares_snapshot ? kluster_snapshot_aside(locker->shard) : NULL;
	/* Keeps the order of the conditions, as in read/deparse.c. */
	const char *hint =
		kluster_has_arithmetic(search->condition) ? psprintf("/*+ NO_ICP(%s) */ ", locker->alias) : "";
	const char *sql =
		psprintf("SELECT %s%s, %s%s%s FROM %s AS %s WHERE (%s)", hint, kluster_identity_fields(locker),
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
		add_query(finder, connection, sql);
	if (aside != NULL)
		add_query(finder, aside, sql);
	if (list_length(finder->queries) > 1)
		finder->seen = kluster_make_digests();
	return finder;
}

void
kluster_start_finders(const List *finders)
{
	List *queries = NIL;
	const ListCell *cell;
	const ListCell *query;

	foreach(cell, finders)
	{
		const KlusterFinder *finder = lfirst(cell);
		uint64 types = list_length(finders) == 1 ? 0 : types_of(finder->locker);

		foreach(query, finder->queries)
			((KlusterPartQuery *) lfirst(query))->types = types;
		queries = list_concat(queries, finder->queries);
	}
	kluster_start_together(queries, kluster_writing_level());
	foreach(cell, finders)
	{
		KlusterFinder *finder = lfirst(cell);

		foreach(query, finder->queries)
			finder->results = lappend(finder->results, ((KlusterPartQuery *) lfirst(query))->result);
	}
}

KlusterFinder *
kluster_find_rows(KlusterRowLocker *locker, const KlusterRowSearch *search)
{
	KlusterFinder *finder = kluster_prepare_finder(locker, search);

	kluster_start_finders(list_make1(finder));
	return finder;
}

uint64
kluster_count_found(const KlusterFinder *finder)
{
	uint64 rows = 0;
	const ListCell *cell;

	foreach(cell, finder->results)
		rows += kluster_store_and_count(lfirst(cell));
	return rows;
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
