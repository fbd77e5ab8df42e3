/*
 * advisory.c: the advisory locks of this session (see advisory.h).
 */
#include "postgres.h"

#include "commands/dbcommands.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/compat.h"
#include "base/wait_note.h"
#include "base/wakeup.h"
#include "cluster/advisory/advisory.h"
#include "cluster/advisory/advisory_holders.h"
#include "cluster/advisory/advisory_store.h"
#include "cluster/advisory/crash.h"
#include "cluster/lease/lease.h"
#include "remote/connections/deadlock.h"

/* In ms; between two checks whether a waiting session is the victim of a deadlock. */
#define TICK_MILLISECONDS 50

/* In ms; between two checks of a claim without a wake-up. Spare instances of applications wait for months. */
#define QUIET_MILLISECONDS 10000

/* A lock that this session has or is claiming. */
typedef struct Held
{
	KlusterAdvisoryLock lock; /* key */
	bool is_in_transaction;	  /* it may end with the current (sub)transaction */
	dlist_node in_transaction;
} Held;

static HTAB *held = NULL;
static dlist_head of_transaction = DLIST_STATIC_INIT(of_transaction);

/* The name of the database, which cannot be looked up at the end of a transaction. */
static char *database = NULL;

/* The term in which this session has got its locks; 0: it has none. */
static uint64 term = 0;

static void
prepare_session(void)
{
	HASHCTL control = {.keysize = sizeof(KlusterAdvisoryLock), .entrysize = sizeof(Held)};

	if (held != NULL)
		return;
	database = MemoryContextStrdup(TopMemoryContext, get_database_name(MyDatabaseId));
	held = hash_create("kluster advisory locks", 16, &control, HASH_ELEM | HASH_BLOBS);
}

bool
kluster_has_advisory_locks(void)
{
	return held != NULL && hash_get_num_entries(held) > 0;
}

void
kluster_check_advisory_locks(void)
{
	if (term != 0 && kluster_is_term_over(term))
		ereport(FATAL,
				(errcode(ERRCODE_CONNECTION_FAILURE),
				 errmsg("terminating connection because its advisory locks are lost"),
				 errdetail("This compute node has had no contact to the metadata server for too long."),
				 errhint("Connect again, and take the locks again.")));
}

static void
hold_in(uint64 current)
{
	if (term != 0)
		return;
	term = current;
	kluster_show_holder(term);
}

static void
watch_in_transaction(Held *entry)
{
	if (!entry->is_in_transaction)
		dlist_push_tail(&of_transaction, &entry->in_transaction);
	entry->is_in_transaction = true;
}

static void
stop_watching(Held *entry)
{
	if (entry->is_in_transaction)
		dlist_delete(&entry->in_transaction);
	entry->is_in_transaction = false;
}

/* Forgets a lock if PostgreSQL has released it, and adds it to the list then. */
static List *
add_if_released(List *released, Held *entry)
{
	KlusterAdvisoryLock *lock;

	if (kluster_holds_tag(&entry->lock.tag, entry->lock.mode))
		return released;
	lock = palloc(sizeof(KlusterAdvisoryLock));
	*lock = entry->lock;
	stop_watching(entry);
	(void) hash_search(held, lock, HASH_REMOVE, NULL);
	return lappend(released, lock);
}

static void
give_back(List *released)
{
	if (released == NIL)
		return;
	if (hash_get_num_entries(held) == 0)
	{
		term = 0;
		kluster_show_holder(0);
	}
	/* A session that ends has closed its connections. */
	if (!kluster_needs_no_lease() && (proc_exit_inprogress || !kluster_delete_claims(database, released)))
		kluster_ask_for_sweep();
	list_free_deep(released);
}

static void
follow_lock(const KlusterAdvisoryLock *lock)
{
	Held *entry = held == NULL ? NULL : hash_search(held, lock, HASH_FIND, NULL);

	if (entry != NULL)
		give_back(add_if_released(NIL, entry));
}

/* Returns whether the claim should be checked again. */
static bool
pause_for(const KlusterClaim *claim, KlusterPeerWait *wait, int64 begun)
{
	long milliseconds = TICK_MILLISECONDS;
	bool is_due;

	if (LockTimeout > 0)
		milliseconds = Min(milliseconds, begun + LockTimeout - kluster_lease_clock());
	if (milliseconds <= 0)
		ereport(ERROR,
				(errcode(ERRCODE_LOCK_NOT_AVAILABLE), errmsg("canceling statement due to lock timeout")));
	is_due = kluster_await_peers(wait, milliseconds, PG_WAIT_LOCK | LOCKTAG_ADVISORY);
	CHECK_FOR_INTERRUPTS();
	kluster_check_advisory_locks();
	if (kluster_is_deadlock_victim(claim->asked_at))
		ereport(ERROR,
				(errcode(ERRCODE_T_R_DEADLOCK_DETECTED), errmsg("deadlock detected"),
				 errdetail("Process %d waits for an advisory lock of another compute node.", MyProcPid),
				 errhint("Run the transaction again.")));
	return is_due;
}

/* Either this session sees the new compute node, or the messenger sees the lock and writes its row. */
static bool
is_granted_alone(void)
{
	uint64 current = kluster_lease_term();

	if (!kluster_needs_no_lease())
		return false;
	hold_in(current);
	kluster_show_unclaimed_locks();
	return kluster_needs_no_lease();
}

static bool
claim_once(const KlusterClaim *claim)
{
	while (!is_granted_alone())
	{
		uint64 current = kluster_await_lease();
		bool is_granted = current != 0 && kluster_store_claim(claim);

		/* After the end of the term, the other compute nodes may have removed the row. */
		kluster_check_advisory_locks();
		if (kluster_is_term_over(current))
			continue;
		if (is_granted)
			hold_in(current);
		return is_granted;
	}
	return true;
}

static bool
claim_in_cluster(const KlusterAdvisoryLock *lock, bool waits, int64 begun)
{
	LOCKMODE other_mode = lock->mode == ShareLock ? ExclusiveLock : ShareLock;
	KlusterClaim claim = {.database = database,
						  .lock = *lock,
						  .token = kluster_new_token(),
						  .waits = waits,
						  .skips_queue =
							  (waits || KLUSTER_TRY_SKIPS_QUEUE) && kluster_holds_tag(&lock->tag, other_mode),
						  .asked_at = GetCurrentTimestamp()};
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster claim", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	KlusterPeerWait wait = kluster_begin_peer_wait();
	bool is_granted = claim_once(&claim);

	wait.fallback = QUIET_MILLISECONDS;
	/* The others announce released locks only while they know of a waiting claim. */
	if (!is_granted && waits)
		kluster_wake(KLUSTER_ON_CLAIMS | KLUSTER_ON_ANNOUNCEMENT);
	while (!is_granted && waits)
	{
		MemoryContextReset(context);
		kluster_note_wait(KLUSTER_FOR_CLAIM, 0, NULL);
		is_granted = pause_for(&claim, &wait, begun) &&
					 (kluster_needs_no_lease() || kluster_is_claim_due(&claim)) && claim_once(&claim);
	}
	kluster_end_wait();
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
	return is_granted;
}

static bool
claim_or_release(const KlusterAdvisoryLock *lock, bool is_of_session, bool waits, int64 begun)
{
	volatile bool is_granted = false;

	PG_TRY();
	{
		is_granted = is_granted_alone() || claim_in_cluster(lock, waits, begun);
	}
	PG_CATCH();
	{
		(void) LockRelease(&lock->tag, lock->mode, is_of_session);
		PG_RE_THROW();
	}
	PG_END_TRY();
	if (!is_granted)
		(void) LockRelease(&lock->tag, lock->mode, is_of_session);
	return is_granted;
}

bool
kluster_advisory_lock(const KlusterAdvisoryLock *lock, bool is_of_session, bool waits)
{
	int64 begun = kluster_lease_clock();
	bool is_held = kluster_holds_tag(&lock->tag, lock->mode);
	bool was_watched;
	bool found;
	Held *entry;

	prepare_session();
	kluster_await_crash_settled();
	kluster_check_advisory_locks();
	entry = hash_search(held, lock, HASH_ENTER, &found);
	was_watched = found && entry->is_in_transaction;
	entry->is_in_transaction = was_watched;
	/* After an error, the end of the (sub)transaction deletes the row. */
	watch_in_transaction(entry);
	if (LockAcquire(&lock->tag, lock->mode, is_of_session, !waits) == LOCKACQUIRE_NOT_AVAIL ||
		!((found && is_held) || claim_or_release(lock, is_of_session, waits, begun)))
	{
		/* A claim that does not wait leaves no row. */
		list_free_deep(add_if_released(NIL, entry));
		return false;
	}
	if (is_of_session && !was_watched)
		stop_watching(entry);
	kluster_check_advisory_locks();
	return true;
}

bool
kluster_advisory_unlock(const KlusterAdvisoryLock *lock)
{
	bool was_held;

	kluster_check_advisory_locks();
	was_held = LockRelease(&lock->tag, lock->mode, true);
	follow_lock(lock);
	return was_held;
}

void
kluster_follow_transaction_locks(bool is_over)
{
	List *released = NIL;
	dlist_mutable_iter each;

	dlist_foreach_modify(each, &of_transaction)
	{
		Held *entry = dlist_container(Held, in_transaction, each.cur);

		if (is_over)
			stop_watching(entry);
		released = add_if_released(released, entry);
	}
	give_back(released);
}

void
kluster_follow_session_locks(void)
{
	List *released = NIL;
	HASH_SEQ_STATUS scan;
	Held *entry;

	if (held == NULL)
		return;
	hash_seq_init(&scan, held);
	while ((entry = hash_seq_search(&scan)) != NULL)
		released = add_if_released(released, entry);
	give_back(released);
}

void
kluster_refuse_prepared_locks(void)
{
	if (!dlist_is_empty(&of_transaction) && !kluster_needs_no_lease())
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot PREPARE a transaction that has advisory locks"),
						errdetail("The cluster has several compute nodes.")));
}
