/*
 * attached_place.c: the shard of a table that is attached (see attached_place.h).
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "base/relation_facts.h"
#include "cluster/locks/table_locks.h"
#include "definitions/keys/ddl_foreign_key.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_work.h"
#include "definitions/placement/attached_place.h"
#include "definitions/placement/chosen_shard.h"
#include "definitions/placement/partition_place.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_moving.h"
#include "definitions/tables/ddl_place.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/tables/ddl_swap.h"
#include "definitions/tables/ddl_track.h"
#include "remote/connection.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/partition_shard.h"
#include "table/shape_text.h"

static bool
has_shard_keys(Oid relid)
{
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
		if (!kluster_is_compute_key(lfirst_oid(cell)))
			return true;
	return false;
}

/* The lock waits for a transaction that is committed, but not yet on this shard. */
static bool
is_empty(const KlusterTableShape *place)
{
	return !kluster_has_rows(place) &&
		   !kluster_has_row(kluster_ddl_connection(place->shard),
							psprintf("SELECT 1 FROM %s FORCE INDEX (PRIMARY) LIMIT 1 FOR SHARE",
									 kluster_table_text(place->database, place->table)));
}

/* By a cursor, or by a statement that has called this one. They would go on using the former shard. */
static bool
is_open(Oid relid)
{
	Relation table = table_open(relid, NoLock);
	bool is = table->rd_refcnt > 1;

	table_close(table, NoLock);
	return is;
}

static bool
may_leave(Oid relid)
{
	const KlusterTableShape *place = kluster_read_place(relid);

	/* The other compute nodes change the option as this role. */
	if (kluster_chosen_shard(relid) != place->shard || is_open(relid) || has_shard_keys(relid) ||
		!object_ownercheck(RelationRelationId, relid, GetUserId()))
		return false;
	/* A snapshot can have rows that are deleted by now. */
	if (IsolationUsesXactSnapshot() && !kluster_is_new_and_unused(place))
		return false;
	return !kluster_is_held_by_branch(place) && !kluster_is_followed(place) && is_empty(place) &&
		   !kluster_has_shard_triggers(place);
}

/* 0: it stays. */
static uint32
shard_for(Oid relid, const List *unplaced)
{
	Oid parent = get_partition_parent(relid, true);
	const char *named = kluster_shard_for_partitions(parent);
	const KlusterShard *shard = named == NULL ? NULL : kluster_shard_with_id(named);

	if (named == NULL)
		return kluster_place_partition(relid, kluster_shard_for_inherited_keys(parent), unplaced);
	return shard == NULL || shard->mirrors_only ? 0 : shard->id;
}

/* The entry is that of a move, which every version applies, and it comes before the entry of the statement. */
static void
log_shard(Oid relid, uint32 shard)
{
	KlusterLogEntry entry = {.object_name = get_rel_name(relid),
							 .schema = get_namespace_name(get_rel_namespace(relid)),
							 .object_type = "table",
							 .operation = "remap_shardid",
							 .source = psprintf("ALTER FOREIGN TABLE %s OPTIONS (SET shard '%u')",
												kluster_quoted_name(relid), shard)};

	kluster_work_log(&entry);
}

static void
relocate(Oid relid, uint32 shard)
{
	KlusterTableShape *place = kluster_read_place(relid);
	KlusterTableShape target = *place;
	KlusterTableShape *shape;
	MemoryContext caller;

	KLUSTER_ASSERT(!kluster_replaying() && kluster_has_exclusive_lock(relid));
	target.shard = shard;
	if (shard == 0 || shard == place->shard || !kluster_can_free_for_ddl(&target))
		return;
	kluster_drop_at_shards(place);
	kluster_set_shard_option(relid, shard);
	kluster_mark_chosen_shard(relid);
	caller = MemoryContextSwitchTo(kluster_track_context());
	shape = kluster_read_shape(relid);
	MemoryContextSwitchTo(caller);
	kluster_create_at_shards(shape);
	kluster_track_replacement(shape);
	log_shard(relid, shard);
}

void
kluster_place_attached(Oid attached)
{
	List *chosen = NIL;
	List *unplaced = NIL;
	ListCell *cell;

	foreach(cell, find_all_inheritors(attached, AccessExclusiveLock, NULL))
		if (kluster_chosen_shard(lfirst_oid(cell)) != 0)
			chosen = lappend_oid(chosen, lfirst_oid(cell));
	if (kluster_replaying())
	{
		/* The entries before this one may have changed their shards. */
		foreach(cell, chosen)
			kluster_mark_chosen_shard(lfirst_oid(cell));
		return;
	}
	if (chosen == NIL || kluster_topology()->shard_count == 1)
		return;
	/* No other compute node may write to a table that is found empty. */
	kluster_spread_locks();
	foreach(cell, chosen)
		if (may_leave(lfirst_oid(cell)))
			unplaced = lappend_oid(unplaced, lfirst_oid(cell));
	for (; unplaced != NIL; unplaced = list_delete_first(unplaced))
		relocate(linitial_oid(unplaced), shard_for(linitial_oid(unplaced), unplaced));
}
