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

#include "base/compat.h"
#include "table/partition_shard.h"

static HeapTuple
row_of(Oid relid)
{
	HeapTuple row = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relid));

	if (!HeapTupleIsValid(row))
		elog(ERROR, "relation %u is not in the catalogs", relid);
	return row;
}

static Datum
parameters_in(HeapTuple row)
{
	bool is_null;
	Datum parameters = SysCacheGetAttr(RELOID, row, Anum_pg_class_reloptions, &is_null);

	return is_null ? (Datum) 0 : parameters;
}

static char *
shard_in(HeapTuple row)
{
	ListCell *cell;

	foreach(cell, untransformRelOptions(parameters_in(row)))
		if (strcmp(lfirst_node(DefElem, cell)->defname, "shard") == 0)
			return defGetString(lfirst(cell));
	return NULL;
}

char *
kluster_partition_shard(Oid relid)
{
	return shard_in(row_of(relid));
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

void
kluster_store_parameters(Oid relid, List *parameters, bool reset)
{
	static KlusterOptionNamespace namespaces[] = HEAP_RELOPT_NAMESPACES;
	Relation catalog = table_open(RelationRelationId, RowExclusiveLock);
	int column = Anum_pg_class_reloptions;
	HeapTuple row = row_of(relid);
	Datum stored = transformRelOptions(parameters_in(row), parameters, NULL, namespaces, true, reset);
	bool is_null = stored == (Datum) 0;

	row = heap_modify_tuple_by_cols(row, RelationGetDescr(catalog), 1, &column, &stored, &is_null);
	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
}

void
kluster_set_partition_shard(Oid relid, const char *shard)
{
	Node *value = shard == NULL ? NULL : (Node *) makeString(pstrdup(shard));

	kluster_store_parameters(relid, list_make1(makeDefElem("shard", value, -1)), shard == NULL);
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
