/*
 * ddl_distribute.c: distributes new and existing tables.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "postmaster/autovacuum.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "definitions/distribution/conversion.h"
#include "definitions/distribution/hash_key.h"
#include "definitions/distribution/obstacles.h"
#include "definitions/distribution/partitions.h"
#include "definitions/distribution/protection.h"
#include "definitions/keys/ddl_foreign_key_place.h"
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
#include "definitions/tables/ddl_swap.h"
#include "definitions/tables/ddl_track.h"
#include "read/statistics/activity.h"
#include "read/statistics/tally.h"
#include "table/foreign_key.h"
#include "table/options.h"
#include "table/part.h"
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

	if (kluster_replaying())
		kluster_refuse_local_children(relid);
	kluster_make_partitioned(relid, distribution->columns);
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

/* NULL for an entry of the log. */
static KlusterTableShape *
begin_change(Oid relid, const KlusterDistribution *distribution)
{
	ListCell *cell;

	if (kluster_replaying())
		return NULL;
	kluster_refuse_obstacles(relid, distribution);
	/* An outer statement may have changed the table only in the catalogs so far. */
	if (kluster_defining.depth > 1)
		kluster_track_settle();
	foreach(cell, kluster_linked_tables(relid))
		LockRelationOid(lfirst_oid(cell), ShareRowExclusiveLock);
	kluster_track_change(relid);
	if (!kluster_is_rehearsal())
		free_table(kluster_shape_at_shards(relid));
	return kluster_shape_at_shards(relid);
}

/* A dump has the parts as ordinary partitions. SET (partitions = <their number>) makes them parts again. */
static bool
adopt_partitions(Oid relid, const KlusterDistribution *distribution)
{
	List *partitions;
	ListCell *cell;

	if (distribution->columns != NIL || !kluster_has_hash_key(relid))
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

void
kluster_distribute_table(Oid relid, const AlterTableStmt *statement)
{
	const KlusterDistribution *distribution;
	KlusterTableShape *before;
	List *tables;
	ListCell *cell;

	/* Checked before the lock, because a waiting lock request already blocks others. */
	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relid));
	distribution = kluster_read_distribution(statement);
	LockRelationOid(relid, AccessExclusiveLock);
	if (adopt_partitions(relid, distribution))
		return;
	before = begin_change(relid, distribution);
	take_over_foreign_keys(relid);
	tables = distribution->partitions == 0 ? mirror_table(relid) : partition_table(relid, distribution);
	if (before == NULL)
		return;
	kluster_spread_table(before, tables);
	if (distribution->partitions == 0)
		kluster_remove_layers(before);
	else if (autovacuum_start_daemon)
		foreach(cell, tables)
			kluster_order_tasks_at_commit(lfirst_oid(cell), KLUSTER_TO_CHECK);
}
