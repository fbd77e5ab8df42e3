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
#include "table/deferrable_key.h"
#include "table/exclusion.h"
#include "table/table_shape.h"

static bool
is_initially_deferred(Oid constraint)
{
	HeapTuple tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(constraint));
	bool deferred;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "an index that the compute node checks has no constraint");
	deferred = ((Form_pg_constraint) GETSTRUCT(tuple))->condeferred;
	ReleaseSysCache(tuple);
	return deferred;
}

static void
read_columns(KlusterDeferrableKey *key, Form_pg_index form)
{
	key->count = form->indnkeyatts;
	key->columns = palloc(sizeof(AttrNumber) * key->count);
	memcpy(key->columns, form->indkey.values, sizeof(AttrNumber) * key->count);
}

static void
read_excluding_columns(KlusterDeferrableKey *key)
{
	Relation index = index_open(key->index, AccessShareLock);
	Bitmapset *used = kluster_columns_of_index(index);
	int column = -1;

	key->has_expressions = kluster_index_expressions(index) != NIL || kluster_index_predicate(index) != NIL;
	index_close(index, AccessShareLock);
	key->columns = palloc(sizeof(AttrNumber) * (bms_num_members(used) + 1));
	while ((column = bms_next_member(used, column)) >= 0)
		key->columns[key->count++] = (AttrNumber) column;
}

/* NULL if MySQL checks the index. */
static KlusterDeferrableKey *
read_key(Oid index)
{
	HeapTuple tuple = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(index));
	KlusterDeferrableKey *key = NULL;
	Form_pg_index form;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "there is no index %u", index);
	form = (Form_pg_index) GETSTRUCT(tuple);
	if (!form->indimmediate || form->indisexclusion)
	{
		key = palloc0(sizeof(KlusterDeferrableKey));
		key->constraint = get_index_constraint(index);
		key->index = index;
		key->name = get_rel_name(index);
		key->deferrable = !form->indimmediate;
		key->excludes = form->indisexclusion;
		if (key->excludes)
			read_excluding_columns(key);
		else
			read_columns(key, form);
		key->deferred = is_initially_deferred(key->constraint);
	}
	ReleaseSysCache(tuple);
	return key;
}

List *
kluster_deferrable_keys(Relation relation)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
	{
		KlusterDeferrableKey *key = read_key(lfirst_oid(cell));

		if (key != NULL)
			keys = lappend(keys, key);
	}
	return keys != NIL && kluster_is_managed(RelationGetRelid(relation)) ? keys : NIL;
}

bool
kluster_has_deferrable_key_on(Relation relation, const Bitmapset *columns)
{
	ListCell *cell;

	foreach(cell, kluster_deferrable_keys(relation))
	{
		const KlusterDeferrableKey *key = lfirst(cell);

		for (int i = 0; i < key->count; i++)
			if (bms_is_member(key->columns[i], columns))
				return true;
	}
	return false;
}
