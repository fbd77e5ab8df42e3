/*
 * advisory_rows.c: compares the rows of advisory locks with PostgreSQL's locks (see advisory_rows.h).
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/hsearch.h"

#include "base/wakeup.h"
#include "cluster/advisory/advisory_holders.h"
#include "cluster/advisory/advisory_rows.h"
#include "cluster/advisory/advisory_store.h"
#include "cluster/advisory/crash.h"
#include "cluster/lease/databases.h"
#include "cluster/lease/exchange.h"
#include "cluster/lease/lease.h"

#define ROWS_AT_ONCE 200

typedef struct Local
{
	KlusterAdvisoryLock lock;
	int pid; /* 0: of a prepared transaction */
} Local;

static bool has_rows_of_crash = false;

/* The advisory locks that PostgreSQL has granted, as a set of Local. */
static HTAB *
local_locks(void)
{
	static const LOCKMODE modes[] = {ShareLock, ExclusiveLock};
	HASHCTL control = {.keysize = sizeof(Local), .entrysize = sizeof(Local), .hcxt = CurrentMemoryContext};
	HTAB *locals = hash_create("kluster local locks", 64, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	LockData *all = GetLockStatusData();

	for (const LockInstanceData *each = all->locks; each < all->locks + all->nelements; each++)
		for (size_t i = 0; i < lengthof(modes); i++)
			if (each->locktag.locktag_type == LOCKTAG_ADVISORY &&
				each->locktag.locktag_field4 <= KLUSTER_VIEW_ROWS_KEY &&
				(each->holdMask & LOCKBIT_ON(modes[i])) != 0)
				(void) hash_search(locals, &(Local){{each->locktag, modes[i]}, each->pid}, HASH_ENTER, NULL);
	return locals;
}

/* Executes `opening` with a list of the texts, some at a time. */
static void
execute_for(const char *opening, List *texts, const char *separator, const char *closing)
{
	StringInfoData sql;

	initStringInfo(&sql);
	for (int first = 0; first < list_length(texts); first += ROWS_AT_ONCE)
	{
		resetStringInfo(&sql);
		for (int i = first; i < Min(list_length(texts), first + ROWS_AT_ONCE); i++)
			appendStringInfo(&sql, "%s%s", i == first ? opening : separator, (char *) list_nth(texts, i));
		appendStringInfoString(&sql, closing);
		(void) kluster_exchange(sql.data);
	}
}

void
kluster_publish_advisory_locks(void)
{
	List *pids = kluster_unclaimed_holders();
	HTAB *locals = local_locks();
	List *databases = kluster_list_databases();
	List *rows = NIL;
	HASH_SEQ_STATUS scan;
	const Local *local;

	hash_seq_init(&scan, locals);
	while ((local = hash_seq_search(&scan)) != NULL)
	{
		const char *database = kluster_database_name_in(databases, local->lock.tag.locktag_field1);

		if (database != NULL && (local->pid == 0 || list_member_int(pids, local->pid)))
			rows = lappend(rows, psprintf("(@cluster, %s, @node, " UINT64_FORMAT ", %d, %d, 1)",
										  kluster_key_values(database, &local->lock.tag), kluster_new_token(),
										  local->pid, local->lock.mode == ExclusiveLock));
	}
	execute_for("INSERT INTO kluster_advisory_locks (cluster_id, " KLUSTER_LOCK_KEY
				", comp_id, token, pid, is_exclusive, is_granted) VALUES ",
				rows, ", ", "");
	kluster_note_published(pids);
}

static Local
local_of(const KlusterRow *row, List *databases)
{
	Local local = {.lock.mode = kluster_number_in(row, 4) ? ExclusiveLock : ShareLock,
				   .pid = (int) kluster_number_in(row, 5)};

	SET_LOCKTAG_ADVISORY(local.lock.tag, kluster_database_oid_in(databases, row->values[0]),
						 kluster_number_in(row, 1), kluster_number_in(row, 2), kluster_number_in(row, 3));
	return local;
}

void
kluster_sweep_advisory_locks(void)
{
	/* First the rows, because a session writes its row after it has PostgreSQL's lock. */
	List *rows =
		kluster_exchange("SELECT " KLUSTER_LOCK_KEY ", is_exclusive, pid, token"
						 " FROM kluster_advisory_locks WHERE cluster_id = @cluster AND comp_id = @node");
	List *stale = NIL;
	List *databases;
	HTAB *locals;
	ListCell *cell;

	has_rows_of_crash = rows != NIL && !kluster_is_crash_settled();
	if (rows == NIL || has_rows_of_crash)
		return;
	locals = local_locks();
	databases = kluster_list_databases();
	foreach(cell, rows)
	{
		const KlusterRow *row = lfirst(cell);
		Local local = local_of(row, databases);

		if (hash_search(locals, &local, HASH_FIND, NULL) == NULL)
			stale = lappend(stale, psprintf("(@cluster, %s, @node, " UINT64_FORMAT ")",
											kluster_key_values(row->values[0], &local.lock.tag),
											kluster_number_in(row, 6)));
	}
	execute_for("DELETE FROM kluster_advisory_locks WHERE (cluster_id, " KLUSTER_LOCK_KEY
				", comp_id, token) IN (",
				stale, ", ", ")");
	if (stale != NIL)
		kluster_wake(KLUSTER_ON_PEERS | KLUSTER_ON_ANNOUNCEMENT);
}

void
kluster_sweep_after_crash(void)
{
	if (has_rows_of_crash && kluster_check_crash_settled())
		kluster_sweep_advisory_locks();
}
