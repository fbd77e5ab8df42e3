/*
 * global_key.c: unique keys of a partitioned table that lack a column of its partition key.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/stratnum.h"
#include "access/table.h"
#include "catalog/index.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "nodes/parsenodes.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"

#include "base/catalog_cache.h"
#include "table/global_key.h"

typedef struct Entry
{
	Oid index; /* first, as the key of the cache */
	Oid global;
} Entry;

/* Every change of a partition asks for each of its unique indexes. */
static KlusterCatalogCache cache = {"global keys", sizeof(Oid), sizeof(Entry)};

static Oid
conflict_operator(Relation index, int position)
{
	Oid type = index->rd_opcintype[position];
	Oid *operators;
	Oid *functions;
	uint16 *strategies;

	if (!index->rd_index->indisexclusion)
		return get_opfamily_member(index->rd_opfamily[position], type, type, BTEqualStrategyNumber);
	RelationGetExclusionInfo(index, &operators, &functions, &strategies);
	return operators[position];
}

/* Values that the index takes for equal must be equal for the partition key. */
static bool
has_part(Relation index, PartitionKey key, int part)
{
	Oid equality =
		get_opfamily_member(key->partopfamily[part], key->partopcintype[part], key->partopcintype[part],
							key->strategy == PARTITION_STRATEGY_HASH ? HTEqualStrategyNumber
																	 : BTEqualStrategyNumber);

	for (int i = 0; key->partattrs[part] != 0 && i < index->rd_index->indnkeyatts; i++)
	{
		Oid collation = index->rd_indcollation[i];

		if (index->rd_index->indkey.values[i] == key->partattrs[part] &&
			(collation == key->partcollation[part] || !OidIsValid(collation) ||
			 get_collation_isdeterministic(collation)) &&
			conflict_operator(index, i) == equality)
			return true;
	}
	return false;
}

int
kluster_missing_key_part(Relation table, Relation index)
{
	PartitionKey key = RelationGetPartitionKey(table);

	for (int i = 0; key != NULL && (index->rd_index->indisunique || index->rd_index->indisexclusion) &&
					i < key->partnatts;
		 i++)
		if (!has_part(index, key, i))
			return i;
	return -1;
}

static Oid
read_global(Oid own)
{
	Oid global = InvalidOid;
	ListCell *cell;

	foreach(cell, lcons_oid(own, get_rel_relispartition(own) ? get_partition_ancestors(own) : NIL))
	{
		Relation table = table_open(IndexGetRelation(lfirst_oid(cell), false), AccessShareLock);
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (kluster_missing_key_part(table, index) >= 0)
			global = lfirst_oid(cell);
		index_close(index, AccessShareLock);
		table_close(table, AccessShareLock);
	}
	return global;
}

Oid
kluster_global_index(Oid index)
{
	const Entry *entry;
	Oid global;

	entry = kluster_find_cached(&cache, &index);
	if (entry != NULL)
		return entry->global;
	global = read_global(index);
	((Entry *) kluster_add_cached(&cache, &index))->global = global;
	return global;
}

List *
kluster_leaf_indexes(Oid global)
{
	List *leaves = NIL;
	ListCell *cell;

	foreach(cell, find_all_inheritors(global, NoLock, NULL))
		if (get_rel_relkind(IndexGetRelation(lfirst_oid(cell), false)) != RELKIND_PARTITIONED_TABLE)
			leaves = lappend_oid(leaves, lfirst_oid(cell));
	return leaves;
}
