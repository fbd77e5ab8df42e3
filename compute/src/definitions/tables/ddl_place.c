/*
 * ddl_place.c: chooses the shard for a new table.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/partition.h"
#include "catalog/pg_foreign_table.h"
#include "utils/lsyscache.h"

#include "base/clock.h"
#include "definitions/tables/ddl_place.h"
#include "remote/connection.h"
#include "table/partition_shard.h"
#include "table/table_shape.h"
#include "topology/topology.h"

/* In bytes; smaller differences between shards are ignored, because MySQL's numbers are estimates. */
#define PLACEMENT_UNIT (64 * 1024 * 1024)

/* Counting reads all tables of the database. So its result serves one more new table for so many that its shard has ... */
#define TABLES_PER_REUSE 100

/* ... within this time, in ms. */
#define REUSE_MILLISECONDS 10000

static struct
{
	Oid namespace;
	uint32 shard;
	int reuses;
	int64 counted_at;
} last;

/* A shard that accepts tables, with the number of tables that it has. */
typedef struct Candidate
{
	uint32 shard;
	int in_schema;
	int in_database;
} Candidate;

List *
kluster_accepting_shards(void)
{
	const KlusterTopology *topology = kluster_topology();
	List *shards = NIL;

	for (int i = 0; i < topology->shard_count; i++)
		if (topology->shards[i].primary != NULL && !topology->shards[i].mirrors_only)
			shards = lappend_int(shards, (int) topology->shards[i].id);
	if (shards == NIL)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("the cluster has no shard that accepts tables")));
	list_sort(shards, list_int_cmp);
	return shards;
}

/* Counts a table, unless it is a partition: these are spread on purpose. */
static void
count_table(Candidate *shards, int count, Oid relid, Oid namespace)
{
	uint32 shard;

	if (get_rel_relispartition(relid) || !kluster_is_managed(relid))
		return;
	shard = kluster_read_place(relid)->shard;
	for (int i = 0; i < count; i++)
	{
		if (shards[i].shard != shard)
			continue;
		shards[i].in_database++;
		if (get_rel_namespace(relid) == namespace)
			shards[i].in_schema++;
	}
}

static void
count_tables(Candidate *shards, int count, Oid namespace)
{
	Relation catalog = table_open(ForeignTableRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	HeapTuple tuple;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		count_table(shards, count, ((Form_pg_foreign_table) GETSTRUCT(tuple))->ftrelid, namespace);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
}

/* The amount of data on a shard, in PLACEMENT_UNITs, and its number of tables. */
static void
measure(uint32 shard, uint64 *units, uint64 *tables)
{
	KlusterResult *result;
	char **values;
	unsigned long *lengths;

	result = kluster_query(
		kluster_ddl_connection(shard),
		"SELECT COALESCE(SUM(DATA_LENGTH + INDEX_LENGTH), 0), COUNT(*) FROM information_schema.TABLES"
		" WHERE LOCATE('_$$_', TABLE_SCHEMA) > 0");
	if (!kluster_fetch(result, &values, &lengths))
		elog(ERROR, "shard %u does not tell how much there is", shard);
	*units = (uint64) (strtod(values[0], NULL) / PLACEMENT_UNIT);
	*tables = strtoull(values[1], NULL, 10);
	kluster_close(result);
}

uint32
kluster_emptiest_shard(const List *shards)
{
	uint32 best = 0;
	uint64 best_units = 0;
	uint64 best_tables = 0;
	const ListCell *cell;

	foreach(cell, shards)
	{
		uint64 units;
		uint64 tables;

		measure((uint32) lfirst_int(cell), &units, &tables);
		if (best != 0 && (units > best_units || (units == best_units && tables >= best_tables)))
			continue;
		best = (uint32) lfirst_int(cell);
		best_units = units;
		best_tables = tables;
	}
	return best;
}

uint32
kluster_place_table(Oid namespace)
{
	List *ids = kluster_accepting_shards();
	int count = list_length(ids);
	Candidate *shards = palloc0(sizeof(Candidate) * count);
	const Candidate *best = shards;

	for (int i = 0; i < count; i++)
		shards[i].shard = (uint32) list_nth_int(ids, i);
	if (count == 1)
		return best->shard;
	if (last.namespace == namespace && last.reuses > 0 && kluster_age(last.counted_at) < REUSE_MILLISECONDS &&
		list_member_int(ids, (int) last.shard))
	{
		last.reuses--;
		return last.shard;
	}
	count_tables(shards, count, namespace);
	for (int i = 1; i < count; i++)
		if (shards[i].in_schema > best->in_schema ||
			(shards[i].in_schema == best->in_schema && shards[i].in_database > best->in_database))
			best = &shards[i];
	last.namespace = namespace;
	last.shard = best->shard;
	last.reuses = best->in_database / TABLES_PER_REUSE;
	last.counted_at = kluster_clock();
	return best->in_database > 0 ? best->shard : kluster_emptiest_shard(ids);
}

char *
kluster_shard_for_partitions(Oid parent)
{
	char *shard = kluster_partition_shard(parent);

	if (shard != NULL || !get_rel_relispartition(parent))
		return shard;
	return kluster_shard_for_partitions(get_partition_parent(parent, true));
}

void
kluster_check_shard(const char *shard)
{
	const KlusterShard *found;

	if (strcmp(shard, "all") == 0)
		return;
	found = kluster_shard_with_id(shard);
	if (found == NULL)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("shard: this cluster has no shard \"%s\"", shard),
						errhint("Use the id of a shard (see pg_shard), or all.")));
	if (found->mirrors_only)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("shard %s accepts no tables while it is being added or deleted", shard)));
}
