/*
 * tending.c: starts and alerts the holders of this compute node.
 */
#include "postgres.h"

#include <signal.h>

#include "executor/spi.h"
#include "pgstat.h"
#include "storage/procsignal.h"
#include "utils/snapmgr.h"
#include "utils/timestamp.h"

#include "cluster/locks/followed.h"
#include "cluster/locks/holders.h"
#include "cluster/locks/lock.h"
#include "definitions/holders/holder.h"
#include "definitions/holders/tending.h"
#include "topology/topology.h"

/* In ms; a holder that has not started after this time has failed to. */
#define STARTING_MILLISECONDS 3000

/* The process ids of the clients for which a holder or the applier waits. */
#define BLOCKING_SESSIONS                                                                                                  \
	"FROM pg_stat_activity s WHERE s.backend_type = 'client backend' AND s.pid IN (SELECT unnest(pg_blocking_pids(w.pid))" \
	" FROM pg_stat_activity w WHERE w.backend_type IN ('kluster holder', 'kluster applier'))"

/* They get the error of PostgreSQL's own standby, 40001. A session that is idle in its transaction is ended. */
static void
cancel_blocking_sessions(void)
{
	pgstat_clear_snapshot();
	PushActiveSnapshot(GetTransactionSnapshot());
	SPI_connect();
	if (SPI_execute("SELECT s.pid " BLOCKING_SESSIONS, false, 0) != SPI_OK_SELECT)
		elog(ERROR, "cannot find the sessions that block this compute node");
	for (uint64 i = 0; i < SPI_processed; i++)
		(void) SendProcSignal(atoi(SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 1)),
							  PROCSIG_RECOVERY_CONFLICT_LOCK, -1);
	SPI_finish();
	PopActiveSnapshot();
}

static const KlusterLocker *
find_locker(List *lockers, uint64 token)
{
	ListCell *cell;

	foreach(cell, lockers)
		if (((KlusterLocker *) lfirst(cell))->token == token)
			return lfirst(cell);
	return NULL;
}

/* Until its turn has come, a holder would only take a place from those of the transactions before it. */
static bool
needs_holder(const KlusterLocker *locker)
{
	if (locker->comp_id == kluster_topology()->comp_id)
		return !kluster_token_is_held(locker->token);
	return locker->is_due || locker->settled > 0;
}

/* Returns whether the holder still has to react. */
static bool
tend(const KlusterHolder *holder, const KlusterLocker *locker, List *members)
{
	bool has_news =
		locker == NULL || locker->serial != holder->seen_serial || locker->is_due != holder->seen_due;

	if (holder->pid == 0 &&
		TimestampDifferenceExceeds(holder->ordered, GetCurrentTimestamp(), STARTING_MILLISECONDS))
		kluster_remove_holder(holder->token, 0);
	has_news = has_news || kluster_is_orphaned(locker, members);
	if (holder->pid != 0 && has_news)
		kluster_alert_holder(holder->pid);
	return has_news || holder->pid == 0;
}

bool
kluster_tend_holders(List *lockers, List *members)
{
	bool is_unsettled = false;
	ListCell *cell;

	foreach(cell, kluster_holders())
	{
		const KlusterHolder *holder = lfirst(cell);

		is_unsettled |= tend(holder, find_locker(lockers, holder->token), members);
	}
	foreach(cell, lockers)
	{
		const KlusterLocker *locker = lfirst(cell);
		KlusterHolder holder;
		bool orders_cancel = locker->comp_id == KLUSTER_FOLLOWED_NODE && locker->nowait;
		bool lacks_holder = !kluster_find_holder(locker->token, &holder) &&
							(needs_holder(locker) || kluster_is_orphaned(locker, members));

		if (orders_cancel)
			cancel_blocking_sessions();
		if (lacks_holder)
			kluster_start_holder(locker);
		is_unsettled |= orders_cancel || lacks_holder;
	}
	return is_unsettled;
}

bool
kluster_holds_all(List *wanted, List *current)
{
	ListCell *cell;

	foreach(cell, wanted)
	{
		const KlusterLocker *locker = lfirst(cell);
		const KlusterLocker *now = find_locker(current, locker->token);
		KlusterHolder holder;

		if (now != NULL && needs_holder(now) &&
			!(kluster_find_holder(locker->token, &holder) && holder.held_serial >= locker->serial))
			return false;
	}
	return true;
}

void
kluster_end_blocking_sessions(void)
{
	pgstat_clear_snapshot();
	PushActiveSnapshot(GetTransactionSnapshot());
	SPI_connect();
	if (SPI_execute("SELECT pg_terminate_backend(s.pid) " BLOCKING_SESSIONS, false, 0) != SPI_OK_SELECT)
		elog(ERROR, "cannot end the sessions that block this compute node");
	if (SPI_processed > 0)
		ereport(LOG, (errmsg("ended " UINT64_FORMAT
							 " sessions that used tables with newer DDL or locks of the cluster",
							 SPI_processed)));
	SPI_finish();
	PopActiveSnapshot();
}

bool
kluster_end_locking_sessions(void)
{
	List *owners = kluster_token_owners();
	ListCell *cell;

	foreach(cell, owners)
		(void) kill(lfirst_int(cell), SIGTERM);
	return owners == NIL;
}
