/*
 * crash.c: keeps advisory locks from being free too early after a crash of this compute node (see crash.h).
 */
#include "postgres.h"

#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/proc.h"
#include "storage/shmem.h"

#include "base/shared_memory.h"
#include "cluster/advisory/crash.h"
#include "cluster/lease/lease.h"
#include "cluster/members/exclusion.h"
#include "topology/topology.h"

#define PAUSE_MICROSECONDS 100000L

/* The manager finishes the transaction of a lost compute node in this time. */
#define MOST_MILLISECONDS 60000

/* In the data directory, from the start after a crash until it is settled. The control file forgets it at a clean shutdown. */
#define MARKER "kluster_unsettled_crash"

/* Unix time of the start after a crash; 0: settled. */
static volatile uint32 *restarted_at = NULL;

/* A full disk must not prevent the start. */
static void
leave_marker(void)
{
	int file = BasicOpenFile(MARKER, O_WRONLY | O_CREAT);

	if (file < 0 || close(file) != 0 || fsync_fname_ext(".", true, false, LOG) != 0)
		ereport(LOG, (errcode_for_file_access(), errmsg("could not create file \"%s\": %m", MARKER)));
}

static void
begin(void)
{
	bool found;
	bool is_intact;
	bool has_crashed;

	restarted_at = ShmemInitStruct("kluster crash", sizeof(uint32), &found);
	if (found)
		return;
	has_crashed = get_controlfile(DataDir, &is_intact)->state != DB_SHUTDOWNED;
	if (has_crashed)
		leave_marker();
	*restarted_at = has_crashed || access(MARKER, F_OK) == 0 ? (uint32) time(NULL) : 0;
}

void
kluster_crash_init(void)
{
	kluster_share(sizeof(uint32), NULL, begin);
}

bool
kluster_is_crash_settled(void)
{
	return *restarted_at == 0;
}

bool
kluster_check_crash_settled(void)
{
	const KlusterTopology *topology = kluster_is_crash_settled() ? NULL : kluster_topology_if_set();

	if (topology == NULL)
		return true;
	for (int i = 0; i < topology->shard_count; i++)
		if (kluster_has_prepared(topology->shards[i].id, topology->comp_id, *restarted_at))
			return false;
	*restarted_at = 0;
	(void) unlink(MARKER);
	return true;
}

void
kluster_await_crash_settled(void)
{
	int64 until = kluster_lease_clock() + (LockTimeout > 0 ? LockTimeout : MOST_MILLISECONDS);

	while (!kluster_check_crash_settled())
	{
		if (kluster_lease_clock() >= until)
			ereport(ERROR,
					(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
					 errmsg(
						 "advisory locks wait for transactions from before the crash of this compute node"),
					 errhint("The cluster manager ends them. Check that it runs, and try again.")));
		pg_usleep(PAUSE_MICROSECONDS);
		CHECK_FOR_INTERRUPTS();
	}
}
