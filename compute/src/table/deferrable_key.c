/*
 * deferrable_key.c: constraints that the compute node checks, because MySQL cannot.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "catalog/dependency.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_index.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/index_parts.h"
#include "index/index_definition.h"
#include "table/deferrable_key.h"
#include "table/global_key.h"
#include "table/keys/key_form.h"
#include "table/options.h"
#include "table/table_shape.h"

static bool
is_initially_deferred(Oid constraint)
{
	HeapTuple tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(constraint));
	bool deferred;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "a deferrable index has no constraint");
	deferred = ((Form_pg_constraint) GETSTRUCT(tuple))->condeferred;
	ReleaseSysCache(tuple);
	return deferred;
}

static Oid
global_of(Relation index)
{
	return (index->rd_index->indisunique || index->rd_index->indisexclusion) && index->rd_rel->relispartition
			   ? kluster_global_index(RelationGetRelid(index))
			   : InvalidOid;
}

static Bitmapset *
watched_by(Relation index)
{
	return bms_union(kluster_index_definition(index)->sources,
					 kluster_key_columns(index->rd_index->indrelid));
}

static KlusterDeferrableKey *
read_key(Relation index)
{
	KlusterDeferrableKey *key = palloc0(sizeof(KlusterDeferrableKey));
	const Bitmapset *sources = kluster_index_definition(index)->sources;
	int column = -1;

	key->index = RelationGetRelid(index);
	key->constraint = get_index_constraint(key->index);
	key->name = pstrdup(RelationGetRelationName(index));
	key->deferrable = !index->rd_index->indimmediate;
	key->deferred = key->deferrable && is_initially_deferred(key->constraint);
	key->global = global_of(index);
	key->is_unique_at_shard = kluster_enforcer(index) != KLUSTER_BY_COMPUTE_NODE;
	key->excludes = index->rd_index->indisexclusion;
	key->has_expressions = kluster_index_expressions(index) != NIL || kluster_index_predicate(index) != NIL ||
						   index->rd_index->indnullsnotdistinct;
	key->columns = palloc(sizeof(AttrNumber) * (bms_num_members(sources) + 1));
	while ((column = bms_next_member(sources, column)) >= 0)
		key->columns[key->count++] = (AttrNumber) column;
	key->watched = watched_by(index);
	return key;
}

/* `columns`: only the keys that watch one of them; NULL: all. */
static List *
keys_on(Relation relation, const Bitmapset *columns)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
	{
		Relation index;

		if (kluster_is_unconcerned_index(lfirst_oid(cell)))
			continue;
		index = index_open(lfirst_oid(cell), AccessShareLock);
		if ((columns == NULL || bms_overlap(watched_by(index), columns)) &&
			(kluster_enforcer(index) == KLUSTER_BY_COMPUTE_NODE || OidIsValid(global_of(index))))
			keys = lappend(keys, read_key(index));
		index_close(index, AccessShareLock);
	}
	return keys != NIL && kluster_is_managed(RelationGetRelid(relation)) ? keys : NIL;
}

List *
kluster_deferrable_keys(Relation relation)
{
	return keys_on(relation, NULL);
}

bool
kluster_has_deferrable_key_on(Relation relation, const Bitmapset *columns)
{
	return !bms_is_empty(columns) && keys_on(relation, columns) != NIL;
}
