/*
 * holder.c: holds the locks of one transaction of another compute node, and ends the transaction if its session is lost.
 *
 * The locks belong to the session of this process. It leads a lock group, which the applier joins for the entries of the
 * transaction. A failed transaction would release them, so all work is done in subtransactions.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/memutils.h"

#include "base/caught.h"
#include "base/wakeup.h"
#include "base/worker.h"
#include "cluster/locks/children.h"
#include "cluster/locks/demands.h"
#include "cluster/locks/followed.h"
#include "cluster/locks/holders.h"
#include "cluster/locks/lock.h"
#include "cluster/members/members.h"
#include "definitions/holders/holder.h"
#include "definitions/log/ddl_failure.h"
#include "definitions/log/ddl_leftover.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_snapshot.h"
#include "definitions/log/ddl_store.h"
#include "remote/connections/fence.h"
#include "topology/closure.h"
#include "topology/freshness.h"
#include "topology/topology.h"

/* In ms; the member worker alerts this process when there is news, so this is only for repeating what has failed. */
#define PAUSE_MILLISECONDS 1000

/* In ms; between checks whether it is useless to wait for the applier. */
#define LOOK_MILLISECONDS 100

/* An entry that has failed less often may just have met a deadlock, or a session that is ending. */
#define HOPELESS_ATTEMPTS 3

extern PGDLLEXPORT void kluster_holder_main(Datum argument);

/* Arguments of a holder; must fit into bgw_extra. */
typedef struct Order
{
	uint64 token;
	char database[NAMEDATALEN];
} Order;

static KlusterHolder self;
static KlusterLocker *locker = NULL;
static List *held = NIL;
static int answered = 0;
static int refusal = 0;
static uint64 begun_after = 0;
static bool has_ended = false;
static volatile sig_atomic_t is_waiting = false;

/* A wait for a server resets the latch. */
static volatile sig_atomic_t is_alerted = false;

bool
kluster_is_orphaned(const KlusterLocker *found, List *members)
{
	const KlusterMember *member = kluster_find_member(members, found->comp_id);

	if (found->comp_id == KLUSTER_FOLLOWED_NODE)
		return found->abandoned && !kluster_is_closed();
	if (found->comp_id == kluster_topology()->comp_id)
		return !kluster_token_is_held(found->token);
	return found->abandoned || member == NULL || member->silent;
}

void
kluster_start_holder(const KlusterLocker *found)
{
	Order order = {.token = found->token};
	KlusterErrand errand = {.function = "kluster_holder_main",
							.what = "holder",
							.database = order.database,
							.order = &order,
							.length = sizeof(order)};

	/* The entry that creates the database may not be applied yet. */
	strlcpy(order.database,
			OidIsValid(get_database_oid(found->database, true)) ? found->database : KLUSTER_HOME_DATABASE,
			NAMEDATALEN);
	if (kluster_order_holder(found) && !kluster_start_worker(&errand))
		kluster_remove_holder(found->token, 0);
}

void
kluster_alert_holder(int pid)
{
	(void) kill(pid, SIGINT);
}

static void
on_alert(SIGNAL_ARGS)
{
	is_alerted = true;
	if (is_waiting)
		StatementCancelHandler(postgres_signal_arg);
	else
		SetLatch(MyLatch);
}

/* Runs a step, and returns the SQLSTATE of its error; 0: none. */
static int
attempt(void (*step)(void))
{
	MemoryContext caller = CurrentMemoryContext;
	uint32 interrupts_held = InterruptHoldoffCount;
	volatile int sqlstate = 0;

	StartTransactionCommand();
	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(caller);
	PG_TRY();
	{
		step();
		is_waiting = QueryCancelPending = false;
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		is_waiting = QueryCancelPending = false;
		sqlstate = geterrcode();
		if (sqlstate != ERRCODE_QUERY_CANCELED && sqlstate != ERRCODE_LOCK_NOT_AVAILABLE)
			EmitErrorReport();
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(interrupts_held);
		RollbackAndReleaseCurrentSubTransaction();
	}
	PG_END_TRY();
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	return sqlstate;
}

static void
read_row(void)
{
	locker = kluster_read_locker(self.token);
	if (locker == NULL)
		return;
	if (self.seen_serial == 0)
		begun_after = locker->after;
	self.seen_serial = locker->serial;
	self.seen_due = locker->is_due;
	(void) kluster_store_holder(&self);
}

static void
await_entry(uint64 id)
{
	kluster_ddl_note_newest(id);
	if (kluster_ddl_progress().applied < id)
		kluster_wake(KLUSTER_ON_LOG);
	while (!kluster_ddl_await(id, LOOK_MILLISECONDS))
	{
		KlusterDdlFailure failure = kluster_ddl_failure();

		if (failure.id != 0 && failure.attempts >= HOPELESS_ATTEMPTS)
			ereport(ERROR,
					(errcode(KLUSTER_CANNOT_FOLLOW),
					 errmsg("tables cannot be locked, because entry " UINT64_FORMAT " of the DDL log fails",
							failure.id)));
		kluster_require_free_applier();
	}
	AcceptInvalidationMessages();
}

static void
release_unwanted(List *wanted)
{
	ListCell *cell;

	foreach(cell, held)
	{
		KlusterLock *lock = lfirst(cell);

		if (kluster_find_lock(wanted, lock) != NULL)
			continue;
		/* Also DDL that was rolled back, and is in no log, passes through the replicas. */
		kluster_note_definitions();
		if (kluster_has_tag(lock))
			(void) LockRelease(&lock->tag, lock->mode, true);
		held = foreach_delete_current(held, cell);
	}
}

/* Returns false if this node has dropped the database. */
static bool
is_in_database(void)
{
	Oid database = get_database_oid(locker->database, true);

	/* It has been created meanwhile. The member worker starts another holder. */
	if (OidIsValid(database) && database != MyDatabaseId)
		proc_exit(0);
	return OidIsValid(database);
}

static void
take(KlusterLock *lock)
{
	MemoryContext caller;

	/* Nobody can change a template in a standby, and its applier may have to get in. */
	if (kluster_locks_database(lock) && locker->comp_id == KLUSTER_FOLLOWED_NODE)
		return;
	is_waiting = true;
	if (lock->schema != NULL)
		await_entry(locker->after);
	if (lock->schema == NULL || is_in_database())
		kluster_acquire(lock, locker->nowait && answered != locker->serial);
	is_waiting = false;
	/* Only now for the session: a cancelled wait may have got its lock, and the rollback would not release that of a session. */
	if (kluster_has_tag(lock))
		(void) LockAcquire(&lock->tag, lock->mode, true, false);
	caller = MemoryContextSwitchTo(TopMemoryContext);
	held = lappend(held, kluster_copy_lock(lock));
	MemoryContextSwitchTo(caller);
}

static void
take_first(List *wanted, int count)
{
	for (int i = 0; i < count; i++)
		if (kluster_find_lock(held, list_nth(wanted, i)) == NULL)
			take(list_nth(wanted, i));
}

/* Otherwise the session waits for the answer of this process before it goes on. */
static bool
goes_on_by_itself(void)
{
	return locker->comp_id == KLUSTER_FOLLOWED_NODE || !kluster_is_in_step();
}

static void
take_locks(void)
{
	List *wanted = kluster_parse_locks(locker->locks);

	/* The applier may have begun without this process, and would wait for it. The node is behind until it has finished. */
	if (self.held_serial == 0 && locker->defines && goes_on_by_itself())
	{
		uint64 entry = kluster_store_last_entry(self.token, begun_after);

		is_waiting = true;
		await_entry(entry);
		is_waiting = false;
		if (entry != 0)
			return;
	}
	/* A lock that was granted may take the place of a stronger one. */
	take_first(wanted, locker->settled);
	release_unwanted(wanted);
	if (!locker->is_due)
		return;
	take_first(wanted, list_length(wanted));
	for (int i = locker->settled; i < list_length(wanted) && !goes_on_by_itself(); i++)
	{
		const KlusterLock *lock = list_nth(wanted, i);

		if (kluster_locks_database(lock))
			kluster_end_readers_of(lock->name);
		kluster_check_demand(lock);
		kluster_check_children(lock, held);
	}
}

static void
send_answer(void)
{
	kluster_answer_locker(self.token, locker->serial, refusal);
	answered = locker->serial;
}

static void
follow_row(void)
{
	/* The session may have gone on without this node, and never read a refusal. So a node that is behind tries again. */
	if (answered == locker->serial && (refusal == 0 || !goes_on_by_itself()))
		return;
	refusal = attempt(take_locks);
	if (refusal == ERRCODE_QUERY_CANCELED)
		return;
	if (refusal == 0)
	{
		self.held_serial = locker->serial;
		(void) kluster_store_holder(&self);
	}
	if (locker->is_due)
		(void) attempt(send_answer);
}

static void
end_if_orphaned(void)
{
	List *members = kluster_read_members();

	if (!kluster_is_orphaned(locker, members))
		return;
	if (locker->comp_id != kluster_topology()->comp_id && !locker->abandoned)
		kluster_go_on_without(locker->comp_id);
	kluster_abandon_locker(self.token);
	if (kluster_end_work_of(self.token))
	{
		kluster_remove_locker(self.token);
		SetLatch(MyLatch);
	}
	else
		pg_usleep(PAUSE_MILLISECONDS * 1000L);
}

static bool
keeps_queries_out(void)
{
	ListCell *cell;

	foreach(cell, held)
		if (((KlusterLock *) lfirst(cell))->schema != NULL ||
			((KlusterLock *) lfirst(cell))->mode == KLUSTER_CHANGES_NAME)
			return true;
	return false;
}

/* Locks that only keep DDL out need not wait, because who gets one catches up itself. */
static void
await_own_entries(void)
{
	uint64 entry;

	kluster_wake(KLUSTER_ON_LOG);
	if (!keeps_queries_out())
		return;
	entry = kluster_store_last_entry(self.token, begun_after);
	while (!kluster_ddl_await(entry, LOOK_MILLISECONDS))
		if (!kluster_is_in_step())
		{
			/* It uses no table anyway, and now not before it has this entry. */
			kluster_fall_behind();
			return;
		}
}

static void
withdraw_answer(void)
{
	kluster_withdraw_answers(self.token);
}

/* Runs before the locks are released. */
static void
leave(int code, Datum argument)
{
	if (!has_ended && keeps_queries_out())
		kluster_fall_behind();
	LWLockReleaseAll();
	kluster_remove_holder(self.token, MyProcPid);
	kluster_wake(KLUSTER_ON_LOCKERS);
}

/* Returns true when the transaction has ended, and this node has its entries. */
static bool
run_round(void)
{
	is_alerted = false;
	if (attempt(read_row) != 0)
		return false;
	if (locker == NULL)
		return attempt(await_own_entries) == 0;
	follow_row();
	(void) attempt(end_if_orphaned);
	return false;
}

void
kluster_holder_main(Datum argument)
{
	MemoryContext round = AllocSetContextCreate(TopMemoryContext, "kluster holder", ALLOCSET_DEFAULT_SIZES);
	Order order;

	memcpy(&order, MyBgworkerEntry->bgw_extra, sizeof(order));
	pqsignal(SIGTERM, die);
	pqsignal(SIGINT, on_alert);
	BackgroundWorkerUnblockSignals();
	kluster_connect_worker(order.database);
	/* An exclusive lock gives the transaction an id, whose commit nobody needs to wait for. */
	SetConfigOption("synchronous_commit", "off", PGC_SUSET, PGC_S_OVERRIDE);
	BecomeLockGroupLeader();
	if (!kluster_find_holder(order.token, &self))
		return;
	self.pid = MyProcPid;
	if (!kluster_store_holder(&self))
		return;
	before_shmem_exit(leave, (Datum) 0);
	pgstat_report_activity(STATE_RUNNING,
						   psprintf("locks of process %d of compute node %u", self.session, self.comp_id));
	MemoryContextSwitchTo(round);
	while (!run_round())
	{
		MemoryContextReset(round);
		kluster_free_old_topologies();
		if (!is_alerted)
			(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, PAUSE_MILLISECONDS,
							 PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	has_ended = true;
	release_unwanted(NIL);
	(void) attempt(withdraw_answer);
}
