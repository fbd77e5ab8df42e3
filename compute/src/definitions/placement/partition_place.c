/*
 * partition_place.c: chooses the shard of a partition (see partition_place.h).
 */
#include "postgres.h"

#include "catalog/partition.h"
#include "commands/dbcommands.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "base/relation_facts.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_restored.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/log/ddl_work.h"
#include "definitions/placement/chosen_shard.h"
#include "definitions/placement/partition_group.h"
#include "definitions/placement/partition_place.h"
#include "definitions/tables/ddl_place.h"
#include "remote/statements/metadata.h"
#include "table/table_shape.h"
#include "topology/topology.h"

/* In seconds. Others hold this lock only within one statement that never waits. */
#define RESERVATION_WAIT 5

/* A partition to place, and those that have their shards. */
typedef struct Survey
{
	const KlusterPartition *own; /* NULL: it is in no group */
	List *others;
} Survey;

static Survey
survey_for(Oid relid, const List *unplaced)
{
	Survey survey = {NULL, NIL};
	ListCell *cell;

	foreach(cell, kluster_grouped_partitions(llast_oid(get_partition_ancestors(relid))))
	{
		KlusterPartition *partition = lfirst(cell);

		if (partition->relid == relid)
			survey.own = partition;
		else if (!list_member_oid(unplaced, partition->relid))
			survey.others = lappend(survey.others, partition);
	}
	return survey;
}

/* The shard with most of the group; 0 if there is none. A failover is no reason to leave the group. */
static uint32
shard_of_group(const Survey *survey)
{
	List *shards = NIL;
	uint32 best = 0;
	int most = 0;
	ListCell *cell;

	foreach(cell, survey->others)
	{
		const KlusterPartition *other = lfirst(cell);
		const KlusterShard *shard;
		int count = 0;
		ListCell *earlier;

		if (kluster_compare_partitions(survey->own, other) != 0)
			continue;
		shard = kluster_find_shard(kluster_topology(), other->shard);
		if (shard == NULL || shard->mirrors_only)
			continue;
		shards = lappend_int(shards, (int) other->shard);
		foreach(earlier, shards)
			count += lfirst_int(earlier) == (int) other->shard;
		if (count > most)
			best = other->shard;
		most = Max(most, count);
	}
	return best;
}

/* Those of the shards that have the fewest partitions of the table: first of its parent, then of its root. */
static List *
least_used(const Survey *survey, const List *shards)
{
	List *found = NIL;
	uint64 least = PG_UINT64_MAX;
	const ListCell *shard;

	foreach(shard, shards)
	{
		uint64 use = 0;
		ListCell *cell;

		foreach(cell, survey->others)
		{
			const KlusterPartition *other = lfirst(cell);

			if (other->shard == (uint32) lfirst_int(shard) && other->root == survey->own->root)
				use += other->parent == survey->own->parent ? (uint64) 1 << 32 : 1;
		}
		if (use <= least)
			found = lappend_int(use < least ? NIL : found, lfirst_int(shard));
		least = Min(least, use);
	}
	return found;
}

/* The partition of the same table that was created last; NULL if there is none. */
static const KlusterPartition *
predecessor(const Survey *survey)
{
	const KlusterPartition *last = NULL;
	ListCell *cell;

	foreach(cell, survey->others)
	{
		const KlusterPartition *other = lfirst(cell);

		if (other->root == survey->own->root && (last == NULL || other->relid > last->relid))
			last = other;
	}
	return last;
}

/* The first of the sorted shards with at least this id, or else the first of all. */
static uint32
next_from(const List *shards, uint32 id)
{
	const ListCell *cell;

	foreach(cell, shards)
		if ((uint32) lfirst_int(cell) >= id)
			return (uint32) lfirst_int(cell);
	return (uint32) linitial_int(shards);
}

static uint32
shard_for_new_group(const Survey *survey, const List *shards, uint32 referenced)
{
	const PartitionBoundSpec *bound = survey->own->bound;
	bool is_hash = bound->strategy == PARTITION_STRATEGY_HASH;
	const KlusterPartition *last = predecessor(survey);
	List *free = least_used(survey, shards);

	if (!is_hash && list_member_int(shards, (int) referenced))
		return referenced;
	if (is_hash && bound->modulus >= list_length(shards))
	{
		/* While all partitions of the table follow this rule, the order in which they are created does not matter. */
		int usual = list_nth_int(shards, bound->remainder % list_length(shards));
		bool is_regular = survey->own->parent == survey->own->root;
		ListCell *cell;

		foreach(cell, survey->others)
		{
			const KlusterPartition *other = lfirst(cell);

			if (other->root == survey->own->root)
				is_regular =
					is_regular && other->parent == other->root && other->bound->modulus == bound->modulus &&
					(int) other->shard == list_nth_int(shards, other->bound->remainder % list_length(shards));
		}
		return is_regular ? (uint32) usual : next_from(free, (uint32) usual);
	}
	return last == NULL ? kluster_emptiest_shard(free) : next_from(free, last->shard + 1);
}

static uint64
hash_of_text(const char *text, uint64 seed)
{
	return hash_bytes_extended((const unsigned char *) text, (int) strlen(text), seed);
}

/*
 * Shows other transactions where a new group begins, by a user lock of the metadata server that lasts until the end of this one.
 * Returns the shard that another one has shown before, or else `shard`. A lock on the group would do too, but transactions would
 * wait for each other, and could be in a deadlock, where they do not in PostgreSQL.
 */
static uint32
reserve(const KlusterPartition *partition, const List *shards, uint32 shard)
{
	/* Every account of the server can take a lock whose name it knows. */
	uint64 seed =
		hash_of_text(get_database_name(MyDatabaseId), hash_of_text(kluster_topology()->metadata_password, 0));
	char *name = psprintf("group %u " UINT64_FORMAT, kluster_topology()->cluster_id,
						  kluster_hash_of_bounds(partition, seed));
	StringInfoData sql;
	const ListCell *cell;

	initStringInfo(&sql);
	appendStringInfo(&sql, "SELECT CASE WHEN GET_LOCK('%s', %d) IS NULL THEN %u", name, RESERVATION_WAIT,
					 shard);
	foreach(cell, shards)
		appendStringInfo(&sql, " WHEN IS_USED_LOCK('%s %d') THEN %d", name, lfirst_int(cell),
						 lfirst_int(cell));
	appendStringInfo(&sql,
					 " WHEN GET_LOCK('%s %u', 0) THEN %u ELSE %u END + 0 * COALESCE(RELEASE_LOCK('%s'), 0)",
					 name, shard, shard, shard, name);
	kluster_work_takes_user_locks();
	return (uint32) kluster_metadata_number(sql.data);
}

static uint32
choose(Oid relid, uint32 referenced, const List *unplaced, const List *shards)
{
	uint64 seen = kluster_catch_up();
	Survey survey = survey_for(relid, unplaced);
	uint32 reserved;
	uint32 shard;

	/* The shard that its table names was deleted. */
	if (survey.own == NULL)
		return kluster_emptiest_shard(shards);
	shard = shard_of_group(&survey);
	if (shard != 0)
		return shard;
	reserved = reserve(survey.own, shards, shard_for_new_group(&survey, shards, referenced));
	/* A transaction that has just committed has no reservation any more. */
	if (kluster_catch_up() == seen)
		return reserved;
	InvalidateCatalogSnapshot();
	survey = survey_for(relid, unplaced);
	shard = survey.own == NULL ? 0 : shard_of_group(&survey);
	return shard != 0 ? shard : reserved;
}

uint32
kluster_place_partition(Oid relid, uint32 referenced, const List *unplaced)
{
	List *shards = kluster_accepting_shards();
	MemoryContext context;
	MemoryContext caller;
	uint32 shard;

	if (kluster_topology()->shard_count == 1)
		return (uint32) linitial_int(shards);
	/* One statement can create thousands of partitions. */
	context = AllocSetContextCreate(CurrentMemoryContext, "kluster placement", ALLOCSET_DEFAULT_SIZES);
	caller = MemoryContextSwitchTo(context);
	shard = choose(relid, referenced, unplaced, shards);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
	return shard;
}

uint32
kluster_place_new_partition(Oid relid, uint32 referenced, uint32 logged)
{
	char *decision = psprintf("shard of %s: ", kluster_quoted_name(relid));
	const char *decided = logged == 0 ? NULL : kluster_decision_after(decision);
	uint32 shard;

	if (decided != NULL)
		shard = (uint32) strtoul(decided, NULL, 10);
	/* Earlier versions put all tables of a statement on the logged shard. */
	else if (kluster_replaying() || (logged != 0 && kluster_store_has_nodes_before(5)))
		return kluster_read_place(relid)->shard;
	else
		shard = kluster_place_partition(relid, referenced, NIL);
	if (kluster_replaying())
		shard = kluster_restored_shard(shard);
	else if (logged != 0 && decided == NULL)
		kluster_decide(psprintf("%s%u", decision, shard));
	kluster_set_shard_option(relid, shard);
	return shard;
}
