/*
 * partition_shard.c: the shard for the new partitions of a table (see partition_shard.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/reloptions.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "commands/defrem.h"
#include "nodes/makefuncs.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "table/partition_shard.h"

/* PostgreSQL has no parameters for partitioned tables, so this one is alone. */
static char *
shard_in(HeapTuple row)
{
	bool is_null;
	Datum parameters;

	if (((Form_pg_class) GETSTRUCT(row))->relkind != RELKIND_PARTITIONED_TABLE)
		return NULL;
	parameters = SysCacheGetAttr(RELOID, row, Anum_pg_class_reloptions, &is_null);
	return is_null ? NULL : defGetString(linitial(untransformRelOptions(parameters)));
}

static HeapTuple
row_of(Oid relid)
{
	HeapTuple row = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relid));

	if (!HeapTupleIsValid(row))
		elog(ERROR, "relation %u is not in the catalogs", relid);
	return row;
}

char *
kluster_partition_shard(Oid relid)
{
	return shard_in(row_of(relid));
}

void
kluster_set_partition_shard(Oid relid, const char *shard)
{
	Relation catalog = table_open(RelationRelationId, RowExclusiveLock);
	int column = Anum_pg_class_reloptions;
	bool is_null = shard == NULL;
	Datum parameters = (Datum) 0;
	HeapTuple row;

	if (shard != NULL)
		parameters =
			transformRelOptions((Datum) 0,
								list_make1(makeDefElem("shard", (Node *) makeString(pstrdup(shard)), -1)),
								NULL, NULL, false, false);
	row = heap_modify_tuple_by_cols(row_of(relid), RelationGetDescr(catalog), 1, &column, &parameters,
									&is_null);
	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
}

List *
kluster_partition_shards(void)
{
	Relation catalog = table_open(RelationRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *shards = NIL;
	HeapTuple row;

	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		char *shard = shard_in(row);

		if (shard != NULL)
			shards = list_append_unique(shards, makeString(shard));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return shards;
}

const KlusterShard *
kluster_shard_with_id(const char *id)
{
	char *end;
	unsigned long number = strtoul(id, &end, 10);

	if (*end != '\0' || number == 0 || number > PG_UINT32_MAX)
		return NULL;
	return kluster_find_shard(kluster_topology(), (uint32) number);
}
