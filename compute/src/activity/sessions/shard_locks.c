/*
 * shard_locks.c: reads the locks of the shards from performance_schema (see shard_locks.h).
 */
#include "postgres.h"

#include "utils/hsearch.h"

#include "activity/sessions/inquiry.h"
#include "activity/sessions/metadata_locks.h"
#include "activity/sessions/shard_locks.h"
#include "remote/connections/fence.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

/* The queries, in the order in which they are sent. A holder that is in one of them is in the later ones too, unless it has ended. */
enum
{
	ROW_WAITS,
	TRANSACTIONS,
	METADATA_LOCKS,
	THREADS,
	PREPARED
};

static const char *const queries[] = {
	[ROW_WAITS] =
		KLUSTER_SELECT_IN_TIME "DISTINCT REQUESTING_ENGINE_TRANSACTION_ID, BLOCKING_ENGINE_TRANSACTION_ID"
							   " FROM performance_schema.data_lock_waits",

	/*
	 * The thread of a granted row lock may belong to another transaction, but each takes its table locks itself. A prepared
	 * transaction has left its thread, which may run a later one. The shard reads all its locks for this, so only if somebody waits.
	 */
	[TRANSACTIONS] = KLUSTER_SELECT_IN_TIME
	"DISTINCT l.ENGINE_TRANSACTION_ID, l.THREAD_ID, IF(l.LOCK_STATUS = 'WAITING', l.OBJECT_SCHEMA, NULL),"
	" IF(l.LOCK_STATUS = 'WAITING', l.OBJECT_NAME, NULL), t.STATE = 'ACTIVE' AND NOT t.XA_STATE <=> 'PREPARED', t.XID_GTRID"
	" FROM performance_schema.data_locks l LEFT JOIN performance_schema.events_transactions_current t"
	" ON t.THREAD_ID = l.THREAD_ID AND t.EVENT_ID <= l.EVENT_ID"
	" WHERE (l.LOCK_TYPE = 'TABLE' OR l.LOCK_STATUS = 'WAITING')"
	" AND (SELECT 1 FROM performance_schema.data_lock_waits LIMIT 1) = 1",

	[METADATA_LOCKS] = KLUSTER_SELECT_IN_TIME
	"DISTINCT OWNER_THREAD_ID, OBJECT_TYPE, COALESCE(OBJECT_SCHEMA, ''), COALESCE(OBJECT_NAME, ''), LOCK_TYPE, LOCK_STATUS"
	" FROM performance_schema.metadata_locks WHERE LOCK_STATUS IN ('GRANTED', 'PENDING')",

	[THREADS] = KLUSTER_SELECT_IN_TIME
	"THREAD_ID, PROCESSLIST_ID, PROCESSLIST_USER, PROCESSLIST_HOST, PROCESSLIST_TIME, PROCESSLIST_STATE"
	" FROM performance_schema.threads WHERE PROCESSLIST_ID IS NOT NULL",

	[PREPARED] = "XA RECOVER",
};

/* The column of XA RECOVER with the name of a branch. */
#define NAME_COLUMN 3

typedef struct MetadataLock
{
	const KlusterShardClient *owner;
	const char *object;
	const char *database;
	const char *name;
	const char *mode;
	bool is_granted;
} MetadataLock;

typedef struct Thread
{
	uint64 id; /* key */
	KlusterShardClient client;
} Thread;

typedef struct Transaction
{
	uint64 id;						  /* key */
	const KlusterShardClient *client; /* NULL: it has ended */
	const char *database;			  /* of the lock that it waits for; NULL: none */
	const char *table;
} Transaction;

typedef struct Reading
{
	KlusterShardLocks *shard;
	List **rows;
	HTAB *threads;
	HTAB *transactions;
} Reading;

static HTAB *
new_table(Size size)
{
	HASHCTL control = {.keysize = sizeof(uint64), .entrysize = size, .hcxt = CurrentMemoryContext};

	return hash_create("kluster shard locks", 64, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
}

static void *
find(HTAB *table, const char *id)
{
	uint64 key = kluster_number_of(id);

	return hash_search(table, &key, HASH_FIND, NULL);
}

static void
add_wait(List **waits, KlusterShardWait wait)
{
	*waits = lappend(*waits, memcpy(palloc(sizeof(wait)), &wait, sizeof(wait)));
}

/* The time counts whole seconds, so commits of the usual length are not taken for waits. */
static const char *
commit_wait_of(const char *state, int seconds)
{
	if (state == NULL || seconds < 2)
		return NULL;
	if (strstr(state, "semi-sync ACK") != NULL)
		return "replica";
	return strcmp(state, "waiting for handler commit") == 0 ? "commit" : NULL;
}

static void
read_threads(Reading *reading)
{
	ListCell *cell;

	foreach(cell, reading->rows[THREADS])
	{
		char **row = lfirst(cell);
		uint64 id = kluster_number_of(row[0]);
		Thread *thread = hash_search(reading->threads, &id, HASH_ENTER, NULL);
		const char *waits_for = commit_wait_of(row[5], (int) kluster_number_of(row[4]));

		thread->client = (KlusterShardClient){.key = row[0],
											  .connection = row[1],
											  .user = row[2],
											  .host = row[3],
											  .seconds = (int) kluster_number_of(row[4])};
		if (waits_for != NULL)
			add_wait(&reading->shard->waits, (KlusterShardWait){&thread->client, NULL, waits_for});
	}
}

static bool
is_still_prepared(const Reading *reading, const char *name)
{
	ListCell *cell;

	/* The column has the qualifier of the branch behind the name. */
	foreach(cell, reading->rows[PREPARED])
		if (strncmp(((char **) lfirst(cell))[NAME_COLUMN], name, strlen(name)) == 0)
			return true;
	return false;
}

/* For a lock whose thread does not run its transaction. `name` may be NULL. Returns NULL if the transaction has ended. */
static const KlusterShardClient *
without_thread(const Reading *reading, const char *key, const char *thread, const char *name)
{
	List *prepared = reading->rows[PREPARED];
	KlusterShardClient *client;

	/* Without a thread, it was recovered at the start of the server, or performance_schema has no room for its connection. */
	if (name != NULL ? !is_still_prepared(reading, name)
					 : (prepared == NIL && kluster_number_of(thread) != 0))
		return NULL;
	if (name == NULL && list_length(prepared) == 1)
		name = ((char **) linitial(prepared))[NAME_COLUMN];
	client = palloc0(sizeof(KlusterShardClient));
	client->key = name != NULL ? psprintf("'%s'", name) : key;
	client->is_prepared = prepared != NIL;
	client->transaction = name;
	return client;
}

static void
read_transactions(Reading *reading)
{
	ListCell *cell;

	foreach(cell, reading->rows[TRANSACTIONS])
	{
		char **row = lfirst(cell);
		uint64 id = kluster_number_of(row[0]);
		const Thread *thread = find(reading->threads, row[1]);
		bool waits = row[2] != NULL;
		bool found;
		Transaction *transaction = hash_search(reading->transactions, &id, HASH_ENTER, &found);

		if (!found)
			*transaction = (Transaction){.id = id};
		if (thread != NULL && (waits || kluster_number_of(row[4]) != 0))
			transaction->client = &thread->client;
		else if (waits && kluster_number_of(row[1]) == 0)
			reading->shard->failure = "its performance_schema has no room for all connections";
		else if (transaction->client == NULL)
			transaction->client = without_thread(reading, psprintf("#%s", row[0]), row[1], row[5]);
		if (waits)
		{
			transaction->database = row[2];
			transaction->table = row[3];
		}
	}
}

static void
read_row_waits(Reading *reading)
{
	ListCell *cell;

	foreach(cell, reading->rows[ROW_WAITS])
	{
		char **row = lfirst(cell);
		const Transaction *waiter = find(reading->transactions, row[0]);
		const Transaction *holder = find(reading->transactions, row[1]);

		if (waiter != NULL && waiter->client != NULL && waiter->database != NULL && holder != NULL &&
			holder->client != NULL)
			add_wait(&reading->shard->waits, (KlusterShardWait){waiter->client, holder->client, "row lock",
																waiter->database, waiter->table});
	}
}

/* Also finds the processes of the threads. */
static List *
read_metadata_locks(Reading *reading)
{
	List *locks = NIL;
	ListCell *cell;

	foreach(cell, reading->rows[METADATA_LOCKS])
	{
		char **row = lfirst(cell);
		Thread *thread = find(reading->threads, row[0]);
		MetadataLock lock = {NULL, row[1], row[2], row[3], row[4], strcmp(row[5], "GRANTED") == 0};

		if (thread != NULL && lock.is_granted && strcmp(lock.object, "USER LEVEL LOCK") == 0 &&
			kluster_read_mark(lock.name, &thread->client.node, &thread->client.pid, &thread->client.mark))
			continue;
		lock.owner =
			thread != NULL ? &thread->client : without_thread(reading, psprintf("@%s", row[0]), row[0], NULL);
		if (lock.owner != NULL)
			locks = lappend(locks, memcpy(palloc(sizeof(lock)), &lock, sizeof(lock)));
	}
	return locks;
}

static KlusterShardWait
wait_of(const MetadataLock *request, const KlusterShardClient *holder)
{
	bool is_table = strcmp(request->object, "TABLE") == 0;

	return (KlusterShardWait){request->owner, holder, "metadata lock", is_table ? request->database : NULL,
							  is_table ? request->name : NULL};
}

/* Returns whether there is one. */
static bool
add_holders(Reading *reading, const MetadataLock *request, List *locks, bool granted)
{
	bool found = false;
	ListCell *cell;

	foreach(cell, locks)
	{
		const MetadataLock *other = lfirst(cell);

		if (other->is_granted != granted || other->owner == request->owner ||
			strcmp(other->name, request->name) != 0 || strcmp(other->database, request->database) != 0 ||
			strcmp(other->object, request->object) != 0 ||
			!(granted ? kluster_waits_for_granted : kluster_waits_for_pending)(request->object, request->mode,
																			   other->mode))
			continue;
		add_wait(&reading->shard->waits, wait_of(request, other->owner));
		found = true;
	}
	return found;
}

static void
read_shard(KlusterShardLocks *shard, List **rows)
{
	Reading reading = {shard, rows, new_table(sizeof(Thread)), new_table(sizeof(Transaction))};
	List *locks;
	ListCell *cell;

	read_threads(&reading);
	read_transactions(&reading);
	read_row_waits(&reading);
	locks = read_metadata_locks(&reading);
	foreach(cell, locks)
	{
		const MetadataLock *lock = lfirst(cell);

		if (lock->is_granted && strcmp(lock->object, "TABLE") == 0)
			add_wait(&shard->uses, (KlusterShardWait){NULL, lock->owner, NULL, lock->database, lock->name});
		if (!lock->is_granted && !add_holders(&reading, lock, locks, true) &&
			!add_holders(&reading, lock, locks, false))
			add_wait(&shard->waits, wait_of(lock, NULL));
	}
}

List *
kluster_read_shard_locks(void)
{
	const KlusterTopology *topology = kluster_topology();
	List *shards = NIL;
	List *inquiries = NIL;
	ListCell *shard;
	ListCell *cell;

	StaticAssertStmt(lengthof(queries) <= KLUSTER_PROBE_QUERIES, "a probe has no room for these queries");
	for (int i = 0; i < topology->shard_count; i++)
	{
		KlusterShardLocks *locks = palloc0(sizeof(KlusterShardLocks));

		locks->id = topology->shards[i].id;
		locks->name = pstrdup(topology->shards[i].name);
		shards = lappend(shards, locks);
	}
	foreach(shard, shards)
	{
		KlusterInquiry *inquiry = kluster_shard_inquiry(((KlusterShardLocks *) lfirst(shard))->id);

		memcpy(inquiry->probe.queries, queries, sizeof(queries));
		inquiries = lappend(inquiries, inquiry);
	}
	kluster_inquire(inquiries, kluster_inquiry_end());
	forboth(shard, shards, cell, inquiries)
	{
		KlusterInquiry *inquiry = lfirst(cell);

		((KlusterShardLocks *) lfirst(shard))->failure = inquiry->failure;
		read_shard(lfirst(shard), inquiry->rows);
		kluster_close_probe(&inquiry->probe);
	}
	return shards;
}

List *
kluster_locked_pids(List *shards, TimestampTz until)
{
	List *inquiries = NIL;
	List *pids = NIL;
	ListCell *cell;
	ListCell *row;

	foreach(cell, shards)
	{
		KlusterInquiry *inquiry = kluster_shard_inquiry(lfirst_oid(cell));

		inquiry->probe.queries[0] = KLUSTER_SELECT_IN_TIME
			"OBJECT_NAME FROM performance_schema.metadata_locks WHERE OBJECT_TYPE = 'USER LEVEL LOCK'"
			" AND OWNER_THREAD_ID IN (SELECT thread FROM (SELECT REQUESTING_THREAD_ID AS thread"
			" FROM performance_schema.data_lock_waits UNION SELECT OWNER_THREAD_ID"
			" FROM performance_schema.metadata_locks WHERE LOCK_STATUS = 'PENDING') AS waiting)";
		inquiries = lappend(inquiries, inquiry);
	}
	kluster_inquire(inquiries, until);
	foreach(cell, inquiries)
		foreach(row, ((KlusterInquiry *) lfirst(cell))->rows[0])
		{
			KlusterShardClient client = {0};

			if (kluster_read_mark(((char **) lfirst(row))[0], &client.node, &client.pid, &client.mark) &&
				client.node == kluster_topology()->comp_id && client.pid != 0)
				pids = lappend_int(pids, client.pid);
		}
	return pids;
}
