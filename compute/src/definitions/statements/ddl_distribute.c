/*
 * ddl_distribute.c: distributes new and existing tables, and changes their distribution.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "postmaster/autovacuum.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "base/ddl_settings.h"
#include "definitions/distribution/conversion.h"
#include "definitions/distribution/hash_key.h"
#include "definitions/distribution/obstacles.h"
#include "definitions/distribution/partitions.h"
#include "definitions/distribution/protection.h"
#include "definitions/distribution/stored_key.h"
#include "definitions/keys/ddl_foreign_key_partition.h"
#include "definitions/keys/ddl_foreign_key_place.h"
#include "definitions/keys/index_choice.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/placement/chosen_shard.h"
#include "definitions/rewrite/rewrite.h"
#include "definitions/rewrite/rewrite_online.h"
#include "definitions/statements/ddl_call.h"
#include "definitions/statements/ddl_create.h"
#include "definitions/statements/ddl_distribute.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_layer.h"
#include "definitions/tables/ddl_place.h"
#include "definitions/tables/ddl_swap.h"
#include "definitions/tables/ddl_track.h"
#include "read/statistics/activity.h"
#include "read/statistics/tally.h"
#include "table/foreign_key.h"
#include "table/options.h"
#include "table/part.h"
#include "table/partition_shard.h"
#include "table/table_keys.h"

/* A key of a shard would tie partitions to the other table, so that no move could spread them. */
static void
take_over_foreign_keys(Oid relid)
{
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
		kluster_take_over_key(lfirst_oid(cell));
}

/* The owner is changed before the partition gets its indexes, whose expressions are simplified as the owner. */
static void
execute_for_partition(Node *part)
{
	const CreateStmt *statement = (const CreateStmt *) part;

	kluster_execute_part(part);
	CommandCounterIncrement();
	if (IsA(part, CreateForeignTableStmt))
		kluster_adopt_partition(kluster_named_relation(linitial(statement->inhRelations)),
								kluster_named_relation(statement->relation));
}

List *
kluster_create_partitions(Oid parent, int count)
{
	List *partitions = NIL;
	ListCell *cell;

	if (!kluster_replaying())
		kluster_check_partitioned_keys(parent);
	take_over_foreign_keys(parent);
	foreach(cell, kluster_partition_statements(parent, count))
	{
		CreateStmt *statement = lfirst(cell);
		uint32 shard = kluster_create_table(statement, kluster_defining.current->source,
											kluster_defining.created_at, execute_for_partition);

		CHECK_FOR_INTERRUPTS();
		if (kluster_defining.created_at == 0)
			kluster_defining.created_at = shard;
		partitions = lappend_oid(partitions, kluster_named_relation(statement->relation));
	}
	return partitions;
}

/* Deferred checks must run, and the rows of this transaction must be committed, while the catalogs show where the rows are. */
static void
free_table(const KlusterTableShape *before)
{
	KlusterTableShape unlinked = *before;
	ListCell *cell;

	unlinked.foreign_key_count = 0;
	foreach(cell, kluster_shards_of(before))
		kluster_free_for_ddl((uint32) lfirst_int(cell), before, &unlinked);
}

static List *
partition_table(Oid relid, const KlusterDistribution *distribution)
{
	List *partitions;
	ListCell *cell;

	if (get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE)
	{
		if (kluster_replaying())
			kluster_refuse_local_children(relid);
		kluster_make_partitioned(relid, distribution->columns);
	}
	else if (distribution->columns != NIL)
	{
		kluster_remove_key(relid);
		kluster_store_key(relid, kluster_key_of_columns(relid, distribution->columns));
	}
	if (!kluster_replaying())
		kluster_check_stable_hash(relid);
	partitions = kluster_create_partitions(relid, distribution->partitions);
	foreach(cell, partitions)
	{
		kluster_inherit_not_valid(relid, lfirst_oid(cell));
		kluster_inherit_disabled_keys(relid, lfirst_oid(cell));
	}
	return partitions;
}

static List *
mirror_table(Oid relid)
{
	kluster_set_shard_option(relid, KLUSTER_ALL_SHARDS);
	return list_make1_oid(relid);
}

/* As for a new table. The copy changes the sizes of the shards, so the statement keeps the choice of its rehearsal. */
static uint32
choose_shard(Oid relid)
{
	static uint64 statement = 0;
	static uint32 shard = 0;

	if (shard == 0 || statement != kluster_track_seed())
		shard = kluster_default_shard != 0 ? (uint32) kluster_default_shard
										   : kluster_place_table(get_rel_namespace(relid));
	statement = kluster_track_seed();
	kluster_check_shard(psprintf("%u", shard));
	return shard;
}

/* Makes a table whose parts are gone a sharded one. */
static List *
gather_table(Oid relid, bool mirrors)
{
	Relation table;
	List *indexes;
	ListCell *cell;

	if (!mirrors)
		kluster_defining.created_at = kluster_replaying() ? kluster_replay_shard() : choose_shard(relid);
	kluster_set_partition_shard(relid, NULL);
	CommandCounterIncrement();
	kluster_make_sharded(relid, mirrors ? "all" : psprintf("%u", kluster_defining.created_at));
	if (!mirrors)
		kluster_mark_chosen_shard(relid);
	kluster_track_creation(relid);
	table = table_open(relid, NoLock);
	indexes = RelationGetIndexList(table);
	table_close(table, NoLock);
	foreach(cell, indexes)
		kluster_choose_index_columns(lfirst_oid(cell));
	return list_make1_oid(relid);
}

/* Only in the catalogs. The rewrite puts their tables aside. */
static void
drop_parts(const List *parts)
{
	ObjectAddresses *objects = new_object_addresses();
	const ListCell *cell;

	foreach(cell, parts)
	{
		ObjectAddress part;

		if (!kluster_replaying())
			kluster_track_handover(lfirst_oid(cell));
		kluster_drop_entries_for(lfirst_oid(cell));
		ObjectAddressSet(part, RelationRelationId, lfirst_oid(cell));
		add_exact_object_address(&part, objects);
	}
	CommandCounterIncrement();
	performMultipleDeletions(objects, DROP_RESTRICT, PERFORM_DELETION_INTERNAL);
	CommandCounterIncrement();
}

/* `stored`: the table, or its parts. Returns their shapes; NIL for an entry of the log. */
static List *
begin_change(Oid relid, const List *stored, const KlusterDistribution *distribution)
{
	List *former = NIL;
	const ListCell *table;
	ListCell *cell;

	if (kluster_replaying())
		return NIL;
	kluster_refuse_obstacles(relid, distribution);
	/* An outer statement may have changed the table only in the catalogs so far. */
	if (kluster_defining.depth > 1)
		kluster_track_settle();
	foreach(table, stored)
	{
		foreach(cell, kluster_linked_tables(lfirst_oid(table)))
			LockRelationOid(lfirst_oid(cell), ShareRowExclusiveLock);
		kluster_track_change(lfirst_oid(table));
		former = lappend(former, kluster_shape_at_shards(lfirst_oid(table)));
	}
	foreach(cell, kluster_is_rehearsal() ? NIL : former)
		free_table(lfirst(cell));
	return former;
}

/* A dump has the parts as ordinary partitions. SET (partitions = <their number>) makes them parts again. */
static bool
adopt_partitions(Oid relid, const KlusterDistribution *distribution)
{
	List *partitions;
	ListCell *cell;

	if (distribution->columns != NIL || distribution->partitions == 0 || !kluster_has_hash_key(relid))
		return false;
	partitions = find_inheritance_children(relid, AccessExclusiveLock);
	foreach(cell, partitions)
		if (!kluster_is_managed(lfirst_oid(cell)))
			return false;
	if (list_length(partitions) != distribution->partitions || !kluster_follows_new_rule("adopted", true))
		return false;
	foreach(cell, partitions)
	{
		Oid partition = lfirst_oid(cell);

		if (!kluster_replaying() && !object_ownercheck(RelationRelationId, partition, GetUserId()))
			aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(partition));
		kluster_adopt_partition(relid, partition);
	}
	kluster_gather_parts(relid);
	return true;
}

static bool
has_distribution(Oid relid, const KlusterDistribution *distribution)
{
	const KlusterHashKey *key;
	bool has;

	if (distribution->columns == NIL ||
		list_length(kluster_parts_by_remainder(relid)) != distribution->partitions)
		return false;
	key = kluster_read_key(relid);
	has = key->count == list_length(distribution->columns);
	for (int i = 0; has && i < key->count; i++)
		has = key->columns[i] > 0 &&
			  key->columns[i] == get_attnum(relid, strVal(list_nth(distribution->columns, i)));
	return has;
}

void
kluster_distribute_table(Oid relid, const AlterTableStmt *statement)
{
	const KlusterDistribution *distribution;
	List *parts;
	List *former;
	List *tables;
	ListCell *cell;

	/* Checked before the lock, because a waiting lock request already blocks others. */
	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relid));
	LockRelationOid(relid, AccessExclusiveLock);
	distribution = kluster_read_distribution(relid, statement);
	if (adopt_partitions(relid, distribution) || has_distribution(relid, distribution))
	{
		if (kluster_is_online())
			kluster_rewrite_tables(NIL);
		return;
	}
	parts = kluster_is_distributed(relid) ? find_inheritance_children(relid, AccessExclusiveLock) : NIL;
	former = begin_change(relid, parts != NIL ? parts : list_make1_oid(relid), distribution);
	take_over_foreign_keys(relid);
	if (parts != NIL)
		drop_parts(parts);
	tables = distribution->partitions > 0 ? partition_table(relid, distribution)
			 : parts != NIL				  ? gather_table(relid, distribution->mirrors)
										  : mirror_table(relid);
	if (former == NIL)
		return;
	kluster_spread_table(relid, former, tables);
	if (distribution->partitions == 0 && parts == NIL)
		kluster_remove_layers(linitial(former));
	else if (autovacuum_start_daemon)
		foreach(cell, tables)
			kluster_order_tasks_at_commit(lfirst_oid(cell), KLUSTER_TO_CHECK);
}
