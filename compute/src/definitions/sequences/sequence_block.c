/*
 * sequence_block.c: the values that this compute node has reserved and not used yet.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "nodes/value.h"
#include "storage/lock.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/hsearch.h"

#include "base/ddl_settings.h"
#include "base/shared_memory.h"
#include "base/wakeup.h"
#include "cluster/members/members.h"
#include "definitions/sequences/sequence_block.h"

/* Maximum number of sequences with a block. */
#define BLOCKS 65536

/* Only their memory is touched at the start. */
#define FIRST_BLOCKS 1024

#define TRANCHE "kluster sequences"

/* Last field of a sequence's advisory lock. */
#define LOCK_CLASS 8

/* Values that nobody uses are given back, because a holder must look for recalls all the time. */
#define IDLE_TIME (10 * KLUSTER_SECOND)

/* In one round of the member worker, which has other work too. */
#define MOST_RETURNS 16

bool (*kluster_is_leaving)(void) = NULL;

static HTAB *blocks = NULL;
static LWLock *lock = NULL;

/* False if no values are held. */
static volatile bool *may_hold = NULL;

static void
begin(void)
{
	HASHCTL control = {.keysize = offsetof(KlusterBlock, file), .entrysize = sizeof(KlusterBlock)};
	bool found;

	blocks = ShmemInitHash("kluster sequence blocks", FIRST_BLOCKS, BLOCKS, &control, HASH_ELEM | HASH_BLOBS);
	lock = &GetNamedLWLockTranche(TRANCHE)->lock;
	may_hold = ShmemInitStruct("kluster sequence holds", sizeof(bool), &found);
	*may_hold = found;
}

void
kluster_sequence_block_init(void)
{
	kluster_share(hash_estimate_size(BLOCKS, sizeof(KlusterBlock)) + sizeof(bool), TRANCHE, begin);
}

static bool
lock_in(Oid database, Oid relid, bool waits)
{
	LOCKTAG tag;

	SET_LOCKTAG_ADVISORY(tag, database, relid, 0, LOCK_CLASS);
	return LockAcquire(&tag, ExclusiveLock, false, !waits) != LOCKACQUIRE_NOT_AVAIL;
}

static void
unlock_in(Oid database, Oid relid)
{
	LOCKTAG tag;

	SET_LOCKTAG_ADVISORY(tag, database, relid, 0, LOCK_CLASS);
	LockRelease(&tag, ExclusiveLock, false);
}

void
kluster_lock_sequence(Oid relid)
{
	(void) lock_in(MyDatabaseId, relid, true);
}

void
kluster_unlock_sequence(Oid relid)
{
	unlock_in(MyDatabaseId, relid);
}

static KlusterBlock *
block_of(Oid database, Oid relid)
{
	return hash_search(blocks, (Oid[]){database, relid}, HASH_FIND, NULL);
}

static KlusterBlock *
usable_block(const KlusterSequence *sequence, int64 now)
{
	KlusterBlock *block = block_of(MyDatabaseId, sequence->relid);

	if (block == NULL || block->file != sequence->file || block->keeping == KLUSTER_KEEPS_NONE)
		return NULL;
	if (block->keeping == KLUSTER_KEEPS_HELD)
		return now < block->valid_until || kluster_is_alone() ? block : NULL;
	return !block->is_chosen || kluster_sequence_block > 1 ? block : NULL;
}

bool
kluster_take_from_block(const KlusterSequence *sequence, KlusterValues *values)
{
	int64 now = kluster_clock();
	KlusterBlock *block;
	bool found;

	LWLockAcquire(lock, LW_EXCLUSIVE);
	block = usable_block(sequence, now);
	found = block != NULL && block->unused.count > 0;
	if (found)
	{
		*values = kluster_split_values(&block->unused, sequence->cache);
		block->used_at = now;
	}
	LWLockRelease(lock);
	return found;
}

bool
kluster_find_block(const KlusterSequence *sequence, KlusterBlock *block)
{
	const KlusterBlock *found;

	LWLockAcquire(lock, LW_SHARED);
	found = usable_block(sequence, kluster_clock());
	if (found != NULL)
		*block = *found;
	LWLockRelease(lock);
	return found != NULL;
}

static KlusterBlock
close_block(Oid database, Oid relid, bool goes_on)
{
	KlusterBlock before = {0};
	KlusterBlock after = {0};
	KlusterBlock *block;

	/* First, because the values may be back although the statement fails. */
	LWLockAcquire(lock, LW_EXCLUSIVE);
	block = block_of(database, relid);
	if (block != NULL)
	{
		before = *block;
		block->unused = kluster_split_values(&block->unused, 0);
		block->keeping = KLUSTER_KEEPS_NONE;
		after = *block;
	}
	LWLockRelease(lock);
	if (before.keeping == KLUSTER_KEEPS_HELD && (before.unused.count > 0 || !goes_on))
		kluster_give_back(before.key, &before.unused);
	return after;
}

KlusterBlock
kluster_close_block(Oid relid, bool goes_on)
{
	return close_block(MyDatabaseId, relid, goes_on);
}

/* The unused values of the removed block are lost. */
static void
make_room(void)
{
	HASH_SEQ_STATUS scan;
	KlusterBlock *block;
	KlusterBlock *oldest = NULL;

	hash_seq_init(&scan, blocks);
	while ((block = hash_seq_search(&scan)) != NULL)
		if (oldest == NULL || block->used_at < oldest->used_at)
			oldest = block;
	(void) hash_search(blocks, oldest, HASH_REMOVE, NULL);
}

void
kluster_keep_block(const KlusterBlock *block)
{
	KlusterBlock *kept;
	bool is_first_hold;

	LWLockAcquire(lock, LW_EXCLUSIVE);
	if (block_of(block->database, block->relid) == NULL && hash_get_num_entries(blocks) >= BLOCKS)
		make_room();
	kept = hash_search(blocks, block, HASH_ENTER_NULL, NULL);
	if (kept != NULL)
		*kept = *block;
	is_first_hold = !*may_hold && block->keeping == KLUSTER_KEEPS_HELD;
	*may_hold |= is_first_hold;
	LWLockRelease(lock);
	if (is_first_hold)
		kluster_wake(KLUSTER_ON_LOCKERS);
}

/* InvalidOid: of all databases. */
static void
forget_blocks_of(Oid database)
{
	HASH_SEQ_STATUS scan;
	KlusterBlock *block;

	LWLockAcquire(lock, LW_EXCLUSIVE);
	hash_seq_init(&scan, blocks);
	while ((block = hash_seq_search(&scan)) != NULL)
		if (!OidIsValid(database) || block->database == database)
			block->file = InvalidOid;
	LWLockRelease(lock);
}

void
kluster_forget_blocks(void)
{
	forget_blocks_of(MyDatabaseId);
}

void
kluster_forget_all_blocks(void)
{
	forget_blocks_of(InvalidOid);
}

/*
 * Returns copies of the blocks to give back, the recalled ones first. A hold that has run out is not prolonged: others may have
 * gone on without it, and that has removed their recall.
 */
static List *
review_holds(List *recalled, int64 asked_at)
{
	int64 now = kluster_clock();
	List *ended = NIL;
	HASH_SEQ_STATUS scan;
	KlusterBlock *block;

	LWLockAcquire(lock, LW_EXCLUSIVE);
	*may_hold = false;
	hash_seq_init(&scan, blocks);
	while ((block = hash_seq_search(&scan)) != NULL)
	{
		if (block->keeping != KLUSTER_KEEPS_HELD)
			continue;
		*may_hold = true;
		if (list_member(recalled, makeString(block->key)))
		{
			block->file = InvalidOid;
			block->unrest = KLUSTER_CALM_RESERVATIONS;
			ended = lcons(memcpy(palloc(sizeof(*block)), block, sizeof(*block)), ended);
		}
		else if (OidIsValid(block->file) && now < block->valid_until && now - block->used_at < IDLE_TIME &&
				 !kluster_is_leaving())
			block->valid_until = Max(block->valid_until, asked_at + KLUSTER_HOLD_TIME);
		else if (list_length(ended) < MOST_RETURNS)
			ended = lappend(ended, memcpy(palloc(sizeof(*block)), block, sizeof(*block)));
	}
	LWLockRelease(lock);
	return list_truncate(ended, MOST_RETURNS);
}

void
kluster_close_block_in(Oid database, Oid relid)
{
	(void) lock_in(database, relid, true);
	(void) close_block(database, relid, false);
	unlock_in(database, relid);
}

bool
kluster_holds_values(void)
{
	return *may_hold && !kluster_is_alone();
}

bool
kluster_tend_blocks(void)
{
	int64 asked_at = kluster_clock();
	List *recalled;
	List *ended;
	ListCell *cell;

	if (!kluster_holds_values())
		return false;
	recalled = kluster_recalled_keys();
	ended = review_holds(recalled, asked_at);
	foreach(cell, ended)
	{
		const KlusterBlock *block = lfirst(cell);

		if (!lock_in(block->database, block->relid, false))
			continue;
		(void) close_block(block->database, block->relid, false);
		unlock_in(block->database, block->relid);
	}
	if (recalled != NIL && ended != NIL)
		kluster_wake_peers();
	return (recalled != NIL && ended != NIL) || list_length(ended) == MOST_RETURNS;
}
