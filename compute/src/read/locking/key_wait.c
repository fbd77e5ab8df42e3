/* key_wait.c: waits for locks on a second connection. */
#include "postgres.h"

#include <mysqld_error.h>

#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/timestamp.h"

#include "read/locking/key_wait.h"
#include "read/locking/lock_text.h"
#include "read/locking/outdated.h"
#include "remote/connections/deadlock.h"
#include "remote/connections/failure.h"
#include "remote/connections/state.h"
#include "remote/connections/wire.h"
#include "remote/statements/metadata.h"
#include "remote/statements/statement.h"
#include "remote/transactions/isolation.h"
#include "remote/transactions/lock_waits.h"

/* In ms. New sharers queue behind a waiting request, which they do not in PostgreSQL. So it is withdrawn and repeated after these times. */
#define FIRST_TURN 10
#define LONGEST_TURN 100

/* When new sharers have followed the former ones so often, the transaction itself queues for the entries. */
#define MOST_OVERTAKINGS 3

typedef struct KeyWait
{
	const KlusterRowLocker *locker;
	const char *index;			 /* in which it waits ... */
	LockClauseStrength strength; /* ... for this lock */
	const char *rows;			 /* their condition */
	TimestampTz since;
	int64 patience; /* in ms */
} KeyWait;

/*
 * Takes locks, and in READ COMMITTED releases them at once, because no row matches. InnoDB checks the last condition in the index, and so
 * does not go on to the row. It would if the index had all selected columns.
 */
static char *
touch(const KeyWait *wait, const char *hint, const char *index, const char *clause)
{
	return psprintf("SELECT %s" KLUSTER_ROW_VERSION " FROM %s FORCE INDEX (%s) WHERE %s AND " KLUSTER_BIRTH
					" + 0 <> " KLUSTER_BIRTH "%s",
					hint, wait->locker->name, index, wait->rows, clause);
}

static bool
is_free(const KeyWait *wait, KlusterConnection *connection, const char *index, LockClauseStrength strength)
{
	return kluster_execute_unless(connection,
								  touch(wait, "", index, kluster_lock_clause(strength, LockWaitError)), NULL,
								  kluster_is_lock_refused);
}

/* The holder of FOR UPDATE is awaited at the row, in InnoDB's order. With a snapshot the transaction would keep the locks of these tests. */
static bool
may_have_sharers(const KeyWait *wait, KlusterConnection *own)
{
	KlusterConnection *asking = kluster_uses_snapshots() ? kluster_ddl_connection(wait->locker->shard) : own;

	return !is_free(wait, asking, KLUSTER_KEY_LOCK, LCS_FORUPDATE) &&
		   (is_free(wait, asking, KLUSTER_KEY_LOCK, LCS_FORSHARE) ||
			is_free(wait, asking, "PRIMARY", LCS_FORSHARE));
}

/* InnoDB can also choose the waiting connection as the victim of a deadlock. */
static bool
is_withdrawn(KlusterConnection *connection)
{
	return kluster_error_code(connection) == KLUSTER_ER_QUERY_TIMEOUT ||
		   kluster_error_code(connection) == ER_LOCK_DEADLOCK;
}

/* Until the lock is granted. The transaction itself can be the last holder, which only it can tell. */
static void
wait_in_turns(const KeyWait *wait, KlusterConnection *own, KlusterConnection *waiter)
{
	for (int turn = FIRST_TURN;; turn = Min(2 * turn, LONGEST_TURN))
	{
		const char *sql = touch(wait, psprintf("/*+ MAX_EXECUTION_TIME(%d) */ ", turn), wait->index,
								kluster_lock_clause(wait->strength, LockWaitBlock));

		if (kluster_execute_unless(waiter, sql, NULL, is_withdrawn) ||
			kluster_error_code(waiter) == ER_LOCK_DEADLOCK || is_free(wait, own, wait->index, wait->strength))
			return;
		if (GetCurrentTimestamp() >= TimestampTzPlusMilliseconds(wait->since, wait->patience))
			ereport(ERROR,
					(errcode(ERRCODE_LOCK_NOT_AVAILABLE), errmsg("canceling statement due to lock timeout")));
		kluster_check_wait_aside(own, wait->since);
	}
}

static void
wait_aside(KeyWait *wait, KlusterConnection *own)
{
	/* This also begins the branch, which gives the transaction its name. */
	int64 seconds = (int64) kluster_number_of(kluster_value(own, "SELECT @@innodb_lock_wait_timeout"));
	KlusterConnection *waiter = kluster_ddl_connection(wait->locker->shard);
	const char *branch = psprintf("'%s', '" KLUSTER_WAITING_BRANCH "'", own->xid);
	volatile bool has_ended = false;

	wait->patience = LockTimeout > 0 ? LockTimeout : 1000 * seconds;

	PG_TRY();
	{
		kluster_execute(waiter, psprintf("XA START %s", branch), NULL);
		waiter->waits_since = wait->since;
		wait_in_turns(wait, own, waiter);
		/* The first statement fails after a deadlock. */
		(void) kluster_try_execute(waiter, psprintf("XA END %s", branch), 0);
		has_ended =
			waiter->mysql != NULL && kluster_try_execute(waiter, psprintf("XA ROLLBACK %s", branch), 0);
	}
	PG_FINALLY();
	{
		waiter->waits_since = 0;
		if (!has_ended)
			kluster_drop(waiter);
	}
	PG_END_TRY();
}

bool
kluster_await_key_sharers(KlusterRowLocker *locker, const List *rows)
{
	KlusterConnection *own = kluster_connection(locker->shard, KLUSTER_WRITE);
	KeyWait wait = {locker, KLUSTER_KEY_LOCK, LCS_FORUPDATE,
					kluster_found_condition(locker, rows, KLUSTER_WITH_BIRTH | KLUSTER_AS_RANGE),
					GetCurrentTimestamp()};

	if (list_length(rows) > 1)
		return !may_have_sharers(&wait, own);
	for (int overtakings = 0; may_have_sharers(&wait, own); overtakings++)
	{
		if (kluster_uses_snapshots() && is_free(&wait, own, KLUSTER_KEY_LOCK, LCS_FORUPDATE))
			break;
		kluster_refuse_outdated(locker, rows);
		if (overtakings == MOST_OVERTAKINGS)
		{
			kluster_execute(own, touch(&wait, "", KLUSTER_KEY_LOCK, " FOR UPDATE"), NULL);
			break;
		}
		wait_aside(&wait, own);
	}
	return true;
}

void
kluster_await_writers(const KlusterRowLocker *locker, const List *rows)
{
	KeyWait wait = {locker, "PRIMARY", LCS_FORSHARE, kluster_found_condition(locker, rows, KLUSTER_AS_RANGE),
					GetCurrentTimestamp()};

	wait_aside(&wait, kluster_connection(locker->shard, KLUSTER_WRITE));
}
