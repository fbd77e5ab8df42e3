/*
 * expiry.c: watches the leases of the other compute nodes (see expiry.h).
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "base/wakeup.h"
#include "cluster/lease/exchange.h"
#include "cluster/lease/lease.h"
#include "cluster/members/members.h"
#include "cluster/messenger/expiry.h"

/* In ms; the time that the other compute node has for ending its sessions. */
#define MARGIN_MILLISECONDS 1000

/* In ms; after a failure of the metadata server, the others get this time to come back too. */
#define GRACE_MILLISECONDS 3000

/* In ms; between two readings while no lease is about to run out. */
#define QUIET_MILLISECONDS 2000

typedef struct Seen
{
	uint32 comp_id;
	uint64 beat;
	int64 since;
} Seen;

static List *seen = NIL;

static int64
unchanged_since(uint32 comp_id, uint64 beat, int64 now)
{
	ListCell *cell;

	foreach(cell, seen)
		if (((Seen *) lfirst(cell))->comp_id == comp_id && ((Seen *) lfirst(cell))->beat == beat)
			return ((Seen *) lfirst(cell))->since;
	return now;
}

static void
remember(List *rows, int64 now)
{
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);
	List *all = NIL;
	ListCell *cell;

	foreach(cell, rows)
	{
		Seen *lease = palloc(sizeof(Seen));

		lease->comp_id = (uint32) kluster_number_in(lfirst(cell), 0);
		lease->beat = kluster_number_in(lfirst(cell), 1);
		lease->since = unchanged_since(lease->comp_id, lease->beat, now);
		all = lappend(all, lease);
	}
	list_free_deep(seen);
	seen = all;
	MemoryContextSwitchTo(caller);
}

static void
expire(const Seen *lease)
{
	char *its = psprintf("cluster_id = @cluster AND comp_id = %u", lease->comp_id);

	/* A frozen session may be in the middle of a commit that relies on its lock. */
	if (kluster_exchange(
			psprintf("SELECT 1 FROM kluster_advisory_locks WHERE %s AND is_granted LIMIT 1", its)) != NIL)
		kluster_go_on_without(lease->comp_id);
	if (kluster_first_number(kluster_exchange(psprintf(
			"START TRANSACTION; DELETE FROM kluster_leases WHERE %s AND beat = " UINT64_FORMAT
			"; SET @expired = ROW_COUNT(); DELETE FROM kluster_advisory_locks WHERE %s AND @expired;"
			" UPDATE kluster_notifications SET state = 'aborted' WHERE %s AND state = 'pending' AND @expired;"
			" COMMIT; SELECT @expired",
			its, lease->beat, its, its))) == 1)
		ereport(LOG, (errmsg("the lease of compute node %u has run out: its advisory locks are released",
							 lease->comp_id)));
	kluster_wake(KLUSTER_ON_PEERS | KLUSTER_ON_ANNOUNCEMENT);
}

void
kluster_expire_leases(void)
{
	static int64 looked_at = 0;
	static int64 watching_since = 0;
	List *rows = kluster_exchange(
		"SELECT comp_id, beat, seconds FROM kluster_leases WHERE cluster_id = @cluster AND comp_id <> @node");
	int64 now = kluster_lease_clock();

	if (now - looked_at > GRACE_MILLISECONDS)
		watching_since = now;
	looked_at = now;
	remember(rows, now);
	for (int i = 0; i < list_length(rows) && now - watching_since >= GRACE_MILLISECONDS; i++)
	{
		const Seen *lease = list_nth(seen, i);

		if (now - lease->since > (int64) kluster_number_in(list_nth(rows, i), 2) * 1000 + MARGIN_MILLISECONDS)
			expire(lease);
	}
}

int
kluster_expiry_pause(void)
{
	int pause = Min(kluster_lease_seconds * 1000 / KLUSTER_RENEWALS_PER_LEASE, QUIET_MILLISECONDS);
	ListCell *cell;

	foreach(cell, seen)
		if (kluster_lease_clock() - ((Seen *) lfirst(cell))->since > kluster_lease_seconds * 1000)
			pause = 0;
	return pause;
}
