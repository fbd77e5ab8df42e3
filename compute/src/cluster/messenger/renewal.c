/*
 * renewal.c: gets and renews the lease of this compute node (see renewal.h).
 */
#include "postgres.h"

#include "storage/shmem.h"

#include "base/shared_memory.h"
#include "cluster/advisory/advisory_holders.h"
#include "cluster/advisory/advisory_rows.h"
#include "cluster/lease/exchange.h"
#include "cluster/lease/lease.h"
#include "cluster/members/members.h"
#include "cluster/messenger/renewal.h"
#include "cluster/notify/delivery.h"
#include "cluster/notify/position.h"
#include "topology/topology.h"

/* Only the messenger uses it. It is in shared memory to outlive a restart of this process. */
typedef struct Shared
{
	uint64 beat;	   /* the last one that the metadata server has confirmed; 0: there is no lease */
	bool has_position; /* in the notifications of the cluster */
} Shared;

static Shared *shared = NULL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster renewal", sizeof(Shared), &found);
	if (!found)
		*shared = (Shared){0};
}

void
kluster_renewal_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
}

static void
lose_lease(void)
{
	shared->beat = 0;
	kluster_end_term();
	kluster_end_advisory_holders();
}

void
kluster_watch_lease(void)
{
	if (shared->beat != 0 && kluster_lease_left() == 0)
		lose_lease();
}

void
kluster_rest_lease(void)
{
	*shared = (Shared){0};
	kluster_waive_lease();
}

/* No advisory lock may be granted while another compute node has some without rows. */
static bool
may_join(void)
{
	List *members = kluster_read_members();
	const KlusterMember *own = kluster_find_member(members, kluster_topology()->comp_id);
	ListCell *cell;

	/* The only member is about to find that it is alone. */
	if (own == NULL || list_length(members) == 1)
		return false;
	/* If the others have gone on without its locks, the member worker ends their sessions first. */
	if (own->alone)
		return !own->excluded;
	foreach(cell, members)
		if (((KlusterMember *) lfirst(cell))->alone && !((KlusterMember *) lfirst(cell))->fenced)
			return false;
	return true;
}

static void
join(void)
{
	int64 sent_at = kluster_lease_clock();
	uint64 beat = kluster_new_token();
	/* With the turn, no notification is stored before the row keeps it. */
	uint64 newest = kluster_first_number(kluster_exchange(psprintf(
		"START TRANSACTION; " KLUSTER_TAKE_TURN
		"SELECT newest INTO @newest FROM kluster_turns WHERE cluster_id = @cluster AND id = %u;"
		" INSERT INTO kluster_leases (cluster_id, comp_id, beat, seconds, delivered)"
		" VALUES (@cluster, @node, " UINT64_FORMAT ", %d, %s) ON DUPLICATE KEY UPDATE"
		" beat = VALUES(beat), seconds = VALUES(seconds), delivered = VALUES(delivered); COMMIT; SELECT @newest",
		KLUSTER_NOTIFY_TURN, KLUSTER_NOTIFY_TURN, beat, kluster_lease_seconds,
		shared->has_position ? psprintf(UINT64_FORMAT, kluster_delivered_position()) : "@newest")));

	kluster_begin_delivery(newest, !shared->has_position);
	shared->has_position = true;
	kluster_sweep_advisory_locks();
	kluster_publish_advisory_locks();
	shared->beat = beat;
	kluster_extend_lease(sent_at, kluster_lease_seconds);
}

static void
renew(void)
{
	int64 sent_at = kluster_lease_clock();
	uint64 beat = kluster_new_token();
	/* A lower beat shows that the metadata server has lost writes, which may have been locks. */
	bool is_kept =
		kluster_exchange_count(
			psprintf("UPDATE kluster_leases SET beat = " UINT64_FORMAT
					 ", seconds = %d, delivered = " UINT64_FORMAT
					 " WHERE cluster_id = @cluster AND comp_id = @node AND beat BETWEEN " UINT64_FORMAT
					 " AND " UINT64_FORMAT,
					 beat, kluster_lease_seconds, kluster_delivered_position(), shared->beat, beat)) == 1;

	if (!is_kept || kluster_lease_left() == 0)
	{
		lose_lease();
		return;
	}
	shared->beat = beat;
	kluster_extend_lease(sent_at, kluster_lease_seconds);
}

void
kluster_renew_lease(void)
{
	if (shared->beat != 0)
		renew();
	if (shared->beat == 0 && kluster_has_members() && may_join())
		join();
	else if (shared->beat != 0 && kluster_unclaimed_holders() != NIL)
		kluster_publish_advisory_locks();
}
