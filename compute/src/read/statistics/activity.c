/*
 * activity.c: the sizes and changes of tables in shared memory (see activity.h).
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "miscadmin.h"
#include "postmaster/autovacuum.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/hsearch.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "base/shared_memory.h"
#include "read/statistics/activity.h"

#define NAME "kluster table activity"
#define FIRST_ENTRIES 64
#define MOST_ENTRIES 65536

/* Both in ms. */
#define SHORTEST_PAUSE 1000
#define TRUSTED_FOR 60000

static HTAB *entries = NULL;
static LWLock *guard = NULL;

/* Takes the place of an entry while all others have tasks. */
static KlusterActivity spare;

static void
begin(void)
{
	HASHCTL control = {.keysize = 2 * sizeof(Oid), .entrysize = sizeof(KlusterActivity)};

	entries = ShmemInitHash(NAME, FIRST_ENTRIES, MOST_ENTRIES, &control, HASH_ELEM | HASH_BLOBS);
	guard = &GetNamedLWLockTranche(NAME)->lock;
}

void
kluster_activity_init(void)
{
	kluster_share(hash_estimate_size(MOST_ENTRIES, sizeof(KlusterActivity)), NAME, begin);
}

uint64
kluster_name_hash(const char *schema, const char *table)
{
	uint64 seed = hash_bytes_extended((const unsigned char *) schema, (int) strlen(schema), 0);

	return (hash_bytes_extended((const unsigned char *) table, (int) strlen(table), seed) >> 1) | 1;
}

uint64
kluster_name_hash_of(Oid relid)
{
	char *schema = get_namespace_name(get_rel_namespace(relid));
	char *table = get_rel_name(relid);

	return schema == NULL || table == NULL ? 0 : kluster_name_hash(schema, table);
}

static void
evict_idle_entries(void)
{
	HASH_SEQ_STATUS scan;
	KlusterActivity *each;

	hash_seq_init(&scan, entries);
	while ((each = hash_seq_search(&scan)) != NULL)
		if ((each->tasks | each->begun) == 0 && each->unsent + each->sum <= kluster_change_limit(each))
			(void) hash_search(entries, each, HASH_REMOVE, NULL);
}

KlusterActivity *
kluster_lock_activity(Oid database, Oid relid)
{
	Oid key[2] = {database, relid};
	KlusterActivity *activity;

	LWLockAcquire(guard, LW_EXCLUSIVE);
	activity = hash_search(entries, key, HASH_FIND, NULL);
	if (activity != NULL)
		return activity;
	if (hash_get_num_entries(entries) >= MOST_ENTRIES)
		evict_idle_entries();
	if (hash_get_num_entries(entries) < MOST_ENTRIES)
		activity = hash_search(entries, key, HASH_ENTER_NULL, NULL);
	if (activity == NULL)
		activity = &spare;
	*activity = (KlusterActivity){.database = database,
								  .relid = relid,
								  .reported = -1,
								  .sampled_at = GetCurrentTimestamp()};
	return activity;
}

void
kluster_unlock_activity(void)
{
	LWLockRelease(guard);
}

bool
kluster_peek_activity(Oid relid, KlusterActivity *copy)
{
	Oid key[2] = {MyDatabaseId, relid};
	const KlusterActivity *activity;

	LWLockAcquire(guard, LW_SHARED);
	activity = hash_search(entries, key, HASH_FIND, NULL);
	if (activity != NULL)
		*copy = *activity;
	LWLockRelease(guard);
	return activity != NULL;
}

List *
kluster_activities(bool (*is_wanted)(const KlusterActivity *, TimestampTz now))
{
	TimestampTz now = GetCurrentTimestamp();
	HASH_SEQ_STATUS scan;
	const KlusterActivity *each;
	List *copies = NIL;

	LWLockAcquire(guard, LW_SHARED);
	hash_seq_init(&scan, entries);
	while ((each = hash_seq_search(&scan)) != NULL)
		if (is_wanted(each, now))
			copies = lappend(copies, memcpy(palloc(sizeof(*each)), each, sizeof(*each)));
	LWLockRelease(guard);
	return copies;
}

void
kluster_forget_activity(Oid database, Oid relid)
{
	Oid key[2] = {database, relid};

	LWLockAcquire(guard, LW_EXCLUSIVE);
	(void) hash_search(entries, key, HASH_REMOVE, NULL);
	LWLockRelease(guard);
}

bool
kluster_order_tasks(Oid database, Oid relid, int tasks)
{
	KlusterActivity *activity = kluster_lock_activity(database, relid);

	activity->tasks |= tasks;
	kluster_unlock_activity();
	return activity != &spare;
}

double
kluster_change_limit(const KlusterActivity *activity)
{
	return autovacuum_anl_thresh + autovacuum_anl_scale * Max(activity->analyzed, 0);
}

void
kluster_rebase_activity(KlusterActivity *activity, float4 analyzed)
{
	activity->has_base = true;
	activity->analyzed = analyzed;
	activity->rows = Max(analyzed, 0);
	activity->reported = -1;
	activity->ask_at = analyzed > 0 ? TimestampTzPlusMilliseconds(GetCurrentTimestamp(), TRUSTED_FOR) : 0;
	activity->ask_pause = 0;
}

void
kluster_note_statistics(KlusterActivity *activity, float4 analyzed, int64 changes)
{
	TimestampTz now = GetCurrentTimestamp();
	bool was_calm = now - activity->sampled_at > 2 * autovacuum_naptime * USECS_PER_SEC;

	kluster_rebase_activity(activity, analyzed);
	/* The next sample is up to the compute nodes that write. The others would take a busy table for a calm one. */
	activity->sum = activity->changed_at >= activity->sampled_at ? changes : 0;
	/* The sample may have missed these rows. */
	if (activity->unsent + changes > kluster_change_limit(activity))
		activity->ask_at = 0;
	activity->sample_pause = kluster_longer_pause(was_calm ? 0 : activity->sample_pause);
	activity->sampled_at = now;
}

int
kluster_longer_pause(int pause)
{
	return (int) Min(Max(2 * (int64) pause, SHORTEST_PAUSE), autovacuum_naptime * (int64) 1000);
}
