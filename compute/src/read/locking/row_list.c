/* row_list.c: lists the rows on which a read depends, and compares them with the committed ones. */
#include "postgres.h"

#include "storage/lmgr.h"
#include "utils/memutils.h"

#include "base/quote.h"
#include "read/locking/lock_text.h"
#include "read/locking/locker.h"
#include "read/locking/row_list.h"
#include "read/locking/stamps.h"
#include "read/snapshot_rows.h"
#include "remote/connections/failure.h"
#include "remote/statements/statement.h"
#include "remote/transactions/commit_wait.h"
#include "table/mirrors.h"
#include "table/row_stamps.h"
#include "table/table_shape.h"

#define MOST_ROWS 1000

/* A join, a limit or an extreme value may depend on few of the rows, and each further one can be a needless conflict. */
#define MOST_POSSIBLE_ROWS 100

/* A rollback to a savepoint releases the lock of a query, so its table may be gone. Behind a waiter, only a mode that is held already is granted. */
static bool
lock_stamped(Oid relid)
{
	return (ConditionalLockRelationOid(relid, AccessShareLock) ||
			ConditionalLockRelationOid(relid, RowExclusiveLock)) &&
		   kluster_is_managed(relid) && kluster_table(relid)->has_stamps;
}

static bool
has_outside(const char *text, const char *word)
{
	return *kluster_find_outside(text, word) != '\0';
}

bool
kluster_has_arithmetic(const char *text)
{
	for (const char *at = text; *at != '\0';
		 at = *at == '\'' || *at == '`' ? kluster_skip_quoted(at) : at + 1)
		if ((strchr("+-*/%", *at) != NULL && !isdigit((unsigned char) at[1])) ||
			strncmp(at, " DIV ", 5) == 0 || strncmp(at, "ABS(", 4) == 0)
			return true;
	return false;
}

/* `*is_exact`: the result depends on each of them. */
static KlusterRows
rows_of(const KlusterRead *read, Oid relid, bool *is_exact)
{
	char *from = pstrdup(kluster_find_outside(read->sql, " FROM `"));

	*is_exact = false;
	/* Arithmetic can fail for the rows that the transaction has repaired before the read, or stores after it. */
	if (list_length(read->joined) > 1 || *from == '\0' || has_outside(from, " JOIN ") ||
		has_outside(from, " STRAIGHT_JOIN ") || has_outside(from, " UNION ") ||
		strstr(read->sql, "(SELECT ") != NULL || kluster_has_arithmetic(from))
		return kluster_rows_of(relid, "TRUE");
	*is_exact = !has_outside(from, " LIMIT ") && strstr(read->sql, "MAX(") == NULL &&
				strstr(read->sql, "MIN(") == NULL;
	from[kluster_find_outside(from, " GROUP BY ") - from] = '\0';
	from[kluster_find_outside(from, " HAVING ") - from] = '\0';
	return kluster_rows_in(relid, from + strlen(" FROM "));
}

static int
compare_versions(const void *one, const void *other)
{
	return (*(const uint64 *) one > *(const uint64 *) other) -
		   (*(const uint64 *) one < *(const uint64 *) other);
}

static KlusterRowList *
read_list(const KlusterRead *read, Oid relid)
{
	bool is_exact;
	KlusterRows rows = rows_of(read, relid, &is_exact);
	int most = is_exact ? MOST_ROWS : MOST_POSSIBLE_ROWS;
	KlusterRowLocker *locker = kluster_row_locker(relid, rows.alias, LCS_FORSHARE);
	KlusterRowList *list = palloc(offsetof(KlusterRowList, versions) + sizeof(uint64) * (most + 1));
	KlusterResult *result;
	char **values;
	unsigned long *lengths;

	*list = (KlusterRowList){relid, read->shard, pstrdup(rows.alias)};
	list->sql = psprintf("SELECT %s FROM %s WHERE (%s) AND " KLUSTER_ROW_VERSION " <> %u",
						 kluster_identity_fields(locker), rows.table, rows.condition, kluster_own_version());
	result = kluster_query(kluster_connection(read->shard, KLUSTER_READ),
						   psprintf("%s LIMIT %d", list->sql, most + 1));
	while (kluster_fetch(result, &values, &lengths))
		list->versions[list->count++] =
			kluster_digest_fields(locker, values, lengths, kluster_columns(result));
	kluster_close(result);
	qsort(list->versions, list->count, sizeof(uint64), compare_versions);
	return list->count > most ? NULL : list;
}

KlusterRowList *
kluster_list_rows(const KlusterRead *read, Oid relid)
{
	MemoryContext scratch;
	MemoryContext caller;
	KlusterRowList *list;

	if (!lock_stamped(relid))
		return NULL;
	scratch = AllocSetContextCreate(CurrentMemoryContext, "kluster row list", ALLOCSET_DEFAULT_SIZES);
	caller = MemoryContextSwitchTo(scratch);
	/* These have lost their turns (commit_turn.h). */
	kluster_await_recovered(read->shard);
	list = read_list(read, relid);
	MemoryContextSwitchTo(caller);
	if (list != NULL)
	{
		Size size = offsetof(KlusterRowList, versions) + sizeof(uint64) * list->count;

		list = memcpy(palloc(size), list, size);
		list->alias = pstrdup(list->alias);
		list->sql = pstrdup(list->sql);
	}
	MemoryContextDelete(scratch);
	return list;
}

/* Are these committed rows missing from the list because this transaction had changed them? It may have undone that since. */
static bool
are_own(const KlusterRowLocker *locker, const List *rows)
{
	KlusterConnection *connection = kluster_cached_connection(KLUSTER_DATA, locker->shard);
	const char *sql;

	if (rows == NIL || !connection->has_snapshot || !connection->has_changed)
		return rows == NIL;
	sql = psprintf("SELECT IFNULL(MIN(" KLUSTER_ROW_VERSION
				   " = %u OR %s), 1) FROM %s AS %s FORCE INDEX (PRIMARY) WHERE %s FOR SHARE NOWAIT",
				   kluster_own_version(), kluster_in_snapshot_text(locker), locker->name, locker->alias,
				   kluster_found_condition(locker, rows, KLUSTER_BY_KEY));
	return kluster_execute_unless(kluster_connection(locker->shard, KLUSTER_READ), sql, NULL,
								  kluster_is_lock_refused) &&
		   connection->truths == 1;
}

static bool
compare(const KlusterRowList *list)
{
	KlusterRowLocker *locker = kluster_row_locker(list->relid, list->alias, LCS_FORSHARE);
	KlusterResult *result = kluster_query(kluster_ddl_connection(list->shard), list->sql);
	List *further = NIL;
	int kept = 0;
	char **values;
	unsigned long *lengths;

	locker->shard = list->shard;
	MemoryContextSwitchTo(
		AllocSetContextCreate(CurrentMemoryContext, "kluster further rows", ALLOCSET_DEFAULT_SIZES));
	while (list_length(further) < KLUSTER_LOCKED_ROWS && kluster_fetch(result, &values, &lengths))
	{
		uint64 version = kluster_digest_fields(locker, values, lengths, kluster_columns(result));
		KlusterFoundRow row;

		if (bsearch(&version, list->versions, list->count, sizeof(uint64), compare_versions) != NULL)
		{
			kept++;
			continue;
		}
		row = kluster_read_identity(locker, values, lengths);
		further = lappend(further, memcpy(palloc(sizeof(row)), &row, sizeof(row)));
		if (list_length(further) == KLUSTER_LOCKED_ROWS && are_own(locker, further))
		{
			MemoryContextReset(CurrentMemoryContext);
			further = NIL;
		}
	}
	kluster_close(result);
	return kept == list->count && list_length(further) < KLUSTER_LOCKED_ROWS && are_own(locker, further);
}

bool
kluster_is_list_current(const KlusterRowList *list)
{
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster row list", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(scratch);
	bool is_current = lock_stamped(list->relid) && compare(list);

	MemoryContextSwitchTo(caller);
	MemoryContextDelete(scratch);
	return is_current;
}
