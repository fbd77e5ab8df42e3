/*
 * long_build.c: asks how large a table is, and whether other servers repeat its DDL.
 */
#include "postgres.h"

#include "base/ddl_settings.h"
#include "definitions/tables/ddl_swap.h"
#include "definitions/tables/long_build.h"
#include "definitions/tables/table_size.h"
#include "remote/connection.h"
#include "table/dump.h"
#include "topology/topology.h"

/* The topology does not have standby clusters. */
static bool
is_followed(uint32 id)
{
	const KlusterShard *shard = kluster_find_shard(kluster_topology(), id);

	return (shard != NULL && shard->node_count > 1) ||
		   kluster_has_row(
			   kluster_ddl_connection(id),
			   "SELECT 1 FROM information_schema.PROCESSLIST WHERE COMMAND = 'Binlog Dump GTID' LIMIT 1");
}

bool
kluster_is_long_build(const KlusterTableShape *place, int entries)
{
	ListCell *cell;

	/* A dump would copy each table once for every index. */
	if (kluster_long_build_rows < 0 || kluster_restores_dump() ||
		kluster_estimated_rows(place) * entries < (uint64) kluster_long_build_rows)
		return false;
	foreach(cell, kluster_shards_of(place))
		if (is_followed((uint32) lfirst_int(cell)))
			return !kluster_has_shard_triggers(place);
	return false;
}
