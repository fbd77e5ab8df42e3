/*
 * long_build.c: asks how large a table is, and whether other servers repeat its DDL.
 */
#include "postgres.h"

#include "base/ddl_settings.h"
#include "definitions/tables/ddl_swap.h"
#include "definitions/tables/long_build.h"
#include "definitions/tables/table_size.h"
#include "index/index_column.h"
#include "remote/connection.h"
#include "table/dump.h"
#include "table/keys/shape_key.h"
#include "table/shape_foreign_key.h"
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

/* Such an index is only renamed. */
static bool
is_own_index(const KlusterTableShape *keyed, const KlusterKeyShape *key, const KlusterTableShape *linked)
{
	for (int i = 0; i < linked->foreign_key_count; i++)
		if (kluster_equals_own_index(keyed, key, linked, &linked->foreign_keys[i]))
			return true;
	return false;
}

static bool
adds_key(const KlusterTableShape *before, const KlusterTableShape *after)
{
	int kept = 0;

	for (int i = 0; i < after->key_count; i++)
	{
		bool is_new = true;

		for (int k = 0; k < before->key_count && is_new; k++)
			is_new = !kluster_is_same_key(before, &before->keys[k], after, &after->keys[i]);
		if (is_new && !is_own_index(after, &after->keys[i], before))
			return true;
		kept += !is_new;
	}
	return kept > before->key_count;
}

/* A foreign key gets its own index when the one that it has used is dropped. */
static bool
adds_own_index(const KlusterTableShape *before, const KlusterTableShape *after)
{
	for (int i = 0; i < after->foreign_key_count; i++)
	{
		const KlusterForeignKeyShape *key = &after->foreign_keys[i];
		bool adds = kluster_shape_foreign_key(before, key->constraint) != NULL &&
					kluster_needs_index(after, key) && !kluster_needs_index(before, key);

		for (int k = 0; k < before->key_count && adds; k++)
			adds = !kluster_equals_own_index(before, &before->keys[k], after, key);
		if (adds)
			return true;
	}
	return false;
}

bool
kluster_builds_index(const KlusterTableShape *before, const KlusterTableShape *after)
{
	return adds_key(before, after) || adds_own_index(before, after) ||
		   kluster_other_index_columns(after->index_columns, before->index_columns) != NIL;
}

bool
kluster_is_long_build(const List *places, double weight)
{
	bool is_long = false;
	const ListCell *place;
	const ListCell *cell;

	/* A dump would copy each table once for every index. */
	if (kluster_long_build_rows < 0 || kluster_restores_dump())
		return false;
	foreach(place, kluster_tables_with_rows(places, (uint64) (kluster_long_build_rows / weight)))
		foreach(cell, kluster_shards_of(lfirst(place)))
			is_long = is_long || is_followed((uint32) lfirst_int(cell));
	foreach(place, places)
		is_long = is_long && !kluster_has_shard_triggers(lfirst(place));
	return is_long;
}
