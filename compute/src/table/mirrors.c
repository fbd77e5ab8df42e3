/*
 * mirrors.c: which shards have the mirrored tables (see mirrors.h).
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "remote/connections/failure.h"
#include "base/settings.h"
#include "topology/topology.h"

/* In ms; pause before the first shard is asked again. A new topology ends the pause. */
#define RETRY_MILLISECONDS 200

uint32
kluster_first_mirror(void)
{
	const KlusterTopology *topology = kluster_topology();

	for (int i = 0; i < topology->shard_count; i++)
		if (!topology->shards[i].mirrors_only)
			return topology->shards[i].id;
	ereport(ERROR, (errcode(ERRCODE_FDW_UNABLE_TO_CREATE_EXECUTION), errmsg("the cluster has no shards")));
}

uint32
kluster_reading_shard(uint32 shard)
{
	return shard == KLUSTER_ALL_SHARDS ? kluster_first_mirror() : shard;
}

bool
kluster_is_filling(uint32 shard)
{
	const KlusterShard *found = kluster_find_shard(kluster_topology(), shard);

	return found != NULL && found->mirrors_only;
}

bool
kluster_some_are_filling(void)
{
	const KlusterTopology *topology = kluster_topology();

	for (int i = 0; i < topology->shard_count; i++)
		if (topology->shards[i].mirrors_only)
			return true;
	return false;
}

static List *
read_recorded(KlusterConnection *first)
{
	/* A snapshot would miss a shard that was added since. */
	KlusterResult *result =
		kluster_query(first, psprintf("SELECT shard_id FROM kunlun_sysdb.kluster_mirrors ORDER BY shard_id%s",
									  first->has_snapshot ? " FOR SHARE" : ""));
	char **values;
	unsigned long *lengths;
	List *recorded = NIL;

	while (kluster_fetch(result, &values, &lengths))
		recorded = lappend_int(recorded, (int) strtoul(values[0], NULL, 10));
	kluster_close(result);
	return recorded;
}

/* The recorded shards that were added or are being added. If there is no table, no shard was ever added. */
static List *
recorded_mirrors(KlusterConnection *first)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	List *volatile recorded = NIL;

	PG_TRY();
	{
		recorded = read_recorded(first);
	}
	PG_CATCH();
	{
		unsigned int code = kluster_error_code(first);

		if (code != ER_NO_SUCH_TABLE && code != ER_BAD_DB_ERROR)
			PG_RE_THROW();
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	return recorded;
}

/* A shard that this compute node does not know; 0 if there is none. */
static uint32
unknown_of(const List *shards)
{
	const KlusterTopology *topology = kluster_topology();
	ListCell *cell;

	foreach(cell, shards)
		if (kluster_find_shard(topology, (uint32) lfirst_int(cell)) == NULL)
			return (uint32) lfirst_int(cell);
	return 0;
}

/* The same, after this compute node knows all of them. */
static List *
known_mirrors(KlusterConnection *first)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), kluster_failover_timeout * 1000L);

	for (;;)
	{
		uint64 version = kluster_topology_version();
		List *recorded = recorded_mirrors(first);
		uint32 unknown = unknown_of(recorded);

		if (unknown == 0)
			return recorded;
		if (GetCurrentTimestamp() >= until)
			ereport(
				ERROR,
				(errcode(ERRCODE_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION),
				 errmsg("mirrored tables are also on shard %u, which this compute node does not know yet",
						unknown),
				 errhint(
					 "The cluster manager sends the new topology soon. Then run the transaction again.")));
		kluster_await_topology(version, RETRY_MILLISECONDS);
	}
}

List *
kluster_other_mirrors(KlusterConnection *first)
{
	List *recorded = known_mirrors(first);
	const KlusterTopology *topology = kluster_topology();
	List *others = NIL;
	List *filling = NIL;

	for (int i = 0; i < topology->shard_count; i++)
	{
		int id = (int) topology->shards[i].id;

		if (topology->shards[i].id == first->key.shard)
			continue;
		if (!topology->shards[i].mirrors_only)
			others = lappend_int(others, id);
		else if (list_member_int(recorded, id))
			filling = lappend_int(filling, id);
	}
	return list_concat(others, filling);
}
