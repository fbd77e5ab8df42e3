/*
 * members.c: the rows of the compute nodes on the metadata server (see members.h).
 */
#include "postgres.h"

#include "port/atomics.h"
#include "storage/shmem.h"

#include "base/shared_memory.h"
#include "base/wakeup.h"
#include "cluster/members/exclusion.h"
#include "cluster/members/members.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

#define MEMBERS "kluster_members"

/* In seconds; a node is silent after this time. */
#define SILENT "5"

/* In seconds; a longer pause between two renewals means that the node has lost contact itself. */
#define GAP "3"

#define RENEWAL "since = IF(seen < NOW(3) - INTERVAL " GAP " SECOND, NOW(3), since), seen = NOW(3)"

typedef struct Shared
{
	pg_atomic_uint32 alone;
	bool has_tables;
} Shared;

static Shared *shared = NULL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster members", sizeof(Shared), &found);
	if (found)
		return;
	pg_atomic_init_u32(&shared->alone, false);
	shared->has_tables = false;
}

void
kluster_members_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
}

bool
kluster_has_members(void)
{
	/* The manager grants it after the other tables of the same version. */
	if (!shared->has_tables && kluster_metadata_has(MEMBERS))
		shared->has_tables = true;
	return shared->has_tables;
}

bool
kluster_is_alone(void)
{
	pg_memory_barrier();
	return pg_atomic_read_u32(&shared->alone);
}

static void
set_alone(bool alone)
{
	if (pg_atomic_exchange_u32(&shared->alone, alone) != alone)
		kluster_wake(KLUSTER_ON_MESSENGER);
}

/* Shards get higher ids than all before them. */
static uint32
newest_shard(void)
{
	const KlusterTopology *topology = kluster_topology();

	return topology->shard_count == 0 ? 1 : topology->shards[topology->shard_count - 1].id;
}

List *
kluster_read_members(void)
{
	uint32 own = kluster_topology()->comp_id;
	List *members = NIL;
	bool can_judge = false;
	ListCell *cell;

	foreach(cell,
			kluster_metadata_rows(psprintf(
				"SELECT comp_id, alone, excluded, fenced_shard, fence, seen < NOW(3) - INTERVAL " SILENT
				" SECOND,"
				" seen > NOW(3) - INTERVAL " GAP " SECOND AND since < NOW(3) - INTERVAL " SILENT " SECOND"
				" FROM %s WHERE cluster_id = %u ORDER BY comp_id",
				kluster_metadata_table(MEMBERS), kluster_topology()->cluster_id)))
	{
		char **row = lfirst(cell);
		KlusterMember *member = palloc(sizeof(KlusterMember));

		member->comp_id = (uint32) kluster_number_of(row[0]);
		member->alone = kluster_number_of(row[1]) != 0;
		member->excluded = kluster_number_of(row[2]) != 0;
		member->fenced = member->excluded && kluster_number_of(row[3]) >= newest_shard();
		member->fence = kluster_number_of(row[4]);
		member->silent = kluster_number_of(row[5]) != 0;
		can_judge = can_judge || (member->comp_id == own && kluster_number_of(row[6]) != 0);
		members = lappend(members, member);
	}
	foreach(cell, members)
		((KlusterMember *) lfirst(cell))->silent &= can_judge;
	return members;
}

const KlusterMember *
kluster_find_member(List *members, uint32 comp_id)
{
	ListCell *cell;

	foreach(cell, members)
		if (((KlusterMember *) lfirst(cell))->comp_id == comp_id)
			return lfirst(cell);
	return NULL;
}

/* `condition`: more of the WHERE clause. Returns whether the row has matched. */
static bool
update(uint32 comp_id, const char *assignments, const char *condition)
{
	return kluster_metadata_execute(psprintf("UPDATE %s SET %s WHERE cluster_id = %u AND comp_id = %u AND %s",
											 kluster_metadata_table(MEMBERS), assignments,
											 kluster_topology()->cluster_id, comp_id, condition)) > 0;
}

/* The same for a change that concerns the member workers. */
static bool
change(uint32 comp_id, const char *assignments, const char *condition)
{
	bool has_matched = update(comp_id, assignments, condition);

	if (has_matched)
		kluster_wake(KLUSTER_ON_MEMBERS | KLUSTER_ON_ANNOUNCEMENT);
	return has_matched;
}

void
kluster_go_on_without(uint32 comp_id)
{
	uint32 newest = newest_shard();
	const KlusterMember *member;

	/* The time makes the fence higher than those in the shards of a restored cluster. */
	(void) change(comp_id,
				  "excluded = 1, fenced_shard = 0,"
				  " fence = GREATEST(fence + 1, CAST(UNIX_TIMESTAMP(NOW(3)) * 1000 AS UNSIGNED))",
				  "NOT excluded");
	member = kluster_find_member(kluster_read_members(), comp_id);
	/* A node without a row was deleted. */
	if (member == NULL || member->fenced)
		return;
	kluster_exclude(comp_id, member->fence);
	(void) change(comp_id, psprintf("fenced_shard = %u", newest),
				  psprintf("fence = " UINT64_FORMAT, member->fence));
	ereport(LOG,
			(errmsg("compute node %u cannot use tables until it has caught up with the cluster", comp_id)));
}

void
kluster_renew_member(void)
{
	(void) kluster_metadata_execute(
		psprintf("INSERT INTO %s (cluster_id, comp_id) VALUES (%u, %u) ON DUPLICATE KEY UPDATE"
				 " " RENEWAL,
				 kluster_metadata_table(MEMBERS), kluster_topology()->cluster_id,
				 kluster_topology()->comp_id));
	kluster_wake_peers();
}

bool
kluster_confirm_member(void)
{
	return update(kluster_topology()->comp_id, RENEWAL, "NOT excluded");
}

void
kluster_become_alone(void)
{
	/* A new node writes its row and then reads the others, as this one does. So one of both sees the other. */
	if (change(kluster_topology()->comp_id, "alone = 1", "TRUE") && list_length(kluster_read_members()) == 1)
		set_alone(true);
}

void
kluster_stop_being_alone(void)
{
	set_alone(false);
}

void
kluster_confirm_published(void)
{
	(void) change(kluster_topology()->comp_id, "alone = 0", "TRUE");
}

void
kluster_assume_alone(void)
{
	set_alone(true);
}

bool
kluster_come_back(uint64 fence, uint64 met)
{
	return change(kluster_topology()->comp_id,
				  psprintf("excluded = 0, fence = " UINT64_FORMAT, Max(fence, met)),
				  psprintf("fence = " UINT64_FORMAT, fence));
}
