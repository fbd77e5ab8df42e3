/*
 * size_calls.c: pg_relation_size() and its relatives, which the planner replaces by these functions (cluster/calls/replaced_calls.h).
 *
 * Each calls PostgreSQL's own function first, which checks the arguments and the privileges, and knows what this compute node stores.
 * Then it adds what the shards store.
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/index.h"
#include "commands/dbcommands.h"
#include "common/relpath.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"

#include "cluster/calls/replaced_calls.h"
#include "read/sizes/index_share.h"
#include "read/sizes/shard_files.h"
#include "table/dump.h"
#include "table/mirrors.h"
#include "topology/topology.h"

PG_FUNCTION_INFO_V1(kluster_relation_size);
PG_FUNCTION_INFO_V1(kluster_table_size);
PG_FUNCTION_INFO_V1(kluster_indexes_size);
PG_FUNCTION_INFO_V1(kluster_total_relation_size);
PG_FUNCTION_INFO_V1(kluster_database_size_oid);
PG_FUNCTION_INFO_V1(kluster_database_size_name);

/* Bits. An index has no indexes, so its own pages count as its rows. */
typedef enum Parts
{
	ROWS = 1,
	INDEXES = 2
} Parts;

/* KLUSTER_NO_SIZE for NULL. `second` is ignored by the functions with one argument. */
static int64
local_size(FunctionCallInfo caller, PGFunction original, Datum second)
{
	LOCAL_FCINFO(call, 2);
	Datum size;

	if (caller->flinfo->fn_extra == NULL)
		kluster_check_replaced_call(caller->flinfo);
	caller->flinfo->fn_extra = caller->flinfo;
	InitFunctionCallInfoData(*call, NULL, 2, InvalidOid, NULL, NULL);
	call->args[0] = caller->args[0];
	call->args[1] = (NullableDatum){.value = second};
	size = original(call);
	return call->isnull ? KLUSTER_NO_SIZE : DatumGetInt64(size);
}

static Datum
result(FunctionCallInfo fcinfo, int64 size)
{
	if (size == KLUSTER_NO_SIZE)
		PG_RETURN_NULL();
	PG_RETURN_INT64(size);
}

/* Of integers. A copy, because a wait for a shard can bring another topology. */
static List *
all_shards(void)
{
	const KlusterTopology *topology = kluster_topology_if_set();
	List *shards = NIL;

	for (int i = 0; topology != NULL && i < topology->shard_count; i++)
		shards = lappend_int(shards, (int) topology->shards[i].id);
	return shards;
}

/* `index`: InvalidOid for the table itself. */
static int64
size_at_shard(Relation table, const KlusterTableShape *place, uint32 shard, Oid index, Parts parts)
{
	int64 file = kluster_file_size(shard, place);
	int64 share;

	/* The table may have been created, renamed or moved since the shard was asked. */
	if (file == KLUSTER_NO_SIZE && kluster_is_managed(place->relid) && !kluster_is_filling(shard))
	{
		kluster_forget_files(shard);
		file = kluster_file_size(shard, place);
	}
	if (file == KLUSTER_NO_SIZE)
		return kluster_is_filling(shard) ? 0 : KLUSTER_NO_SIZE;
	if (!OidIsValid(index) && parts == (ROWS | INDEXES))
		return file;
	share = kluster_index_share(table, place, shard, file, index);
	return OidIsValid(index) || parts == INDEXES ? share : file - share;
}

static int64
size_at_shards(Relation table, Oid index, Parts parts)
{
	const KlusterTableShape *place = kluster_read_place(RelationGetRelid(table));
	int64 sum = 0;
	ListCell *cell;

	foreach(cell, place->mirrored ? all_shards() : list_make1_int((int) place->shard))
	{
		int64 size = size_at_shard(table, place, (uint32) lfirst_int(cell), index, parts);

		if (size == KLUSTER_NO_SIZE)
		{
			ereport(WARNING,
					(errmsg("the size of table \"%s\" is unknown, because shard %d has no file for it",
							place->label, lfirst_int(cell))));
			return KLUSTER_NO_SIZE;
		}
		sum += size;
	}
	return sum;
}

/* Whoever has written `distribute_by` may not know that the table has partitions. Sums over pg_class get no such notice. */
static void
point_to_partitions(FunctionCallInfo fcinfo, Relation table)
{
	if (table->rd_rel->relkind == RELKIND_PARTITIONED_TABLE && get_fn_expr_arg_stable(fcinfo->flinfo, 0) &&
		RelationGetPartitionKey(table)->strategy == PARTITION_STRATEGY_HASH)
		ereport(NOTICE, (errmsg("the rows of table \"%s\" are in its partitions, which are not counted here",
								RelationGetRelationName(table)),
						 errhint("The view kluster.table_sizes and psql's \\dP+ include them.")));
}

static Datum
relation_size(FunctionCallInfo fcinfo, int64 local, Parts parts)
{
	Oid relid = PG_GETARG_OID(0);
	Oid index = get_rel_relkind(relid) == RELKIND_PARTITIONED_INDEX ? relid : InvalidOid;
	Relation table;
	int64 size = local;

	if (local == KLUSTER_NO_SIZE || kluster_shows_foreign_tables() || (OidIsValid(index) && parts == INDEXES))
		return result(fcinfo, local);
	table = try_relation_open(OidIsValid(index) ? IndexGetRelation(index, true) : relid, AccessShareLock);
	if (table == NULL)
		PG_RETURN_NULL();
	if (kluster_is_sharded(RelationGetRelid(table)))
		size = size_at_shards(table, index, parts);
	else if (!OidIsValid(index))
		point_to_partitions(fcinfo, table);
	relation_close(table, AccessShareLock);
	return result(fcinfo, size);
}

/* Shards have no other forks than the main one. */
Datum
kluster_relation_size(PG_FUNCTION_ARGS)
{
	Datum fork = PG_NARGS() > 1 ? PG_GETARG_DATUM(1) : CStringGetTextDatum(forkNames[MAIN_FORKNUM]);
	int64 local = local_size(fcinfo, pg_relation_size, fork);

	if (strcmp(TextDatumGetCString(fork), forkNames[MAIN_FORKNUM]) != 0)
		return result(fcinfo, local);
	return relation_size(fcinfo, local, ROWS);
}

Datum
kluster_table_size(PG_FUNCTION_ARGS)
{
	return relation_size(fcinfo, local_size(fcinfo, pg_table_size, 0), ROWS);
}

Datum
kluster_indexes_size(PG_FUNCTION_ARGS)
{
	return relation_size(fcinfo, local_size(fcinfo, pg_indexes_size, 0), INDEXES);
}

Datum
kluster_total_relation_size(PG_FUNCTION_ARGS)
{
	return relation_size(fcinfo, local_size(fcinfo, pg_total_relation_size, 0), ROWS | INDEXES);
}

/* `name`: NULL if the database has just been dropped. */
static Datum
database_size(FunctionCallInfo fcinfo, int64 size, const char *name)
{
	ListCell *cell;

	if (size == KLUSTER_NO_SIZE || name == NULL)
		PG_RETURN_NULL();
	foreach(cell, kluster_shows_foreign_tables() ? NIL : all_shards())
		size += kluster_database_file_size((uint32) lfirst_int(cell), name);
	PG_RETURN_INT64(size);
}

Datum
kluster_database_size_oid(PG_FUNCTION_ARGS)
{
	int64 local = local_size(fcinfo, pg_database_size_oid, 0);

	return database_size(fcinfo, local, get_database_name(PG_GETARG_OID(0)));
}

Datum
kluster_database_size_name(PG_FUNCTION_ARGS)
{
	return database_size(fcinfo, local_size(fcinfo, pg_database_size_name, 0), NameStr(*PG_GETARG_NAME(0)));
}
