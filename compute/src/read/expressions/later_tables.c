/*
 * later_tables.c: compares the rows that describe a table in the catalogs, as the statement sees them and as they are.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_index.h"
#include "common/hashfn.h"
#include "utils/fmgroids.h"

#include "base/catalog_cache.h"
#include "cluster/locks/hidden_tables.h"
#include "read/expressions/later_tables.h"

struct KlusterLaterTables
{
	const EState *estate;
	uint64 changes; /* of the catalogs, before the snapshots */
	List *unfit;
	List *fit;
	uint64 fit_changes; /* when these were compared; an error that is caught releases their locks */
};

/* Not pg_class: its row changes with privileges and the like, which the shard does not have. */
static const struct
{
	Oid id;
	Oid index;
	AttrNumber table;
} catalogs[] = {{ConstraintRelationId, ConstraintRelidTypidNameIndexId, Anum_pg_constraint_conrelid},
				{ForeignTableRelationId, ForeignTableRelidIndexId, Anum_pg_foreign_table_ftrelid},
				{AttributeRelationId, AttributeRelidNumIndexId, Anum_pg_attribute_attrelid},
				{IndexRelationId, IndexIndrelidIndexId, Anum_pg_index_indrelid}};

KlusterLaterTables *
kluster_watch_later_tables(const EState *estate)
{
	KlusterLaterTables *tables = MemoryContextAlloc(estate->es_query_cxt, sizeof(KlusterLaterTables));

	*tables = (KlusterLaterTables){estate, kluster_catalog_changes(), NIL, NIL, 0};
	kluster_note_hidden_tables(tables);
	return tables;
}

void
kluster_note_hidden_tables(KlusterLaterTables *tables)
{
	MemoryContext caller = MemoryContextSwitchTo(tables->estate->es_query_cxt);

	tables->unfit = list_concat_unique_oid(tables->unfit, kluster_hidden_tables());
	MemoryContextSwitchTo(caller);
}

/* Of the versions of these rows. `snapshot`: NULL for the newest ones. */
static uint64
digest_of(Oid relid, Snapshot snapshot)
{
	uint64 digest = 0;

	for (size_t i = 0; i < lengthof(catalogs); i++)
	{
		Relation catalog = table_open(catalogs[i].id, AccessShareLock);
		ScanKeyData key;
		SysScanDesc scan;
		HeapTuple row;

		ScanKeyInit(&key, catalogs[i].table, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relid));
		scan = systable_beginscan(catalog, catalogs[i].index, true, snapshot, 1, &key);
		while (HeapTupleIsValid(row = systable_getnext(scan)))
			digest += hash_bytes_extended((const unsigned char *) &row->t_self, sizeof(ItemPointerData), i);
		systable_endscan(scan);
		table_close(catalog, AccessShareLock);
	}
	return digest;
}

static bool
is_as_in_snapshots(KlusterLaterTables *tables, Oid relid)
{
	bool is_same;
	MemoryContext caller;

	if (list_member_oid(tables->unfit, relid))
		return false;
	if (tables->fit_changes != kluster_catalog_changes())
	{
		list_free(tables->fit);
		tables->fit = NIL;
		tables->fit_changes = kluster_catalog_changes();
	}
	if (tables->changes == kluster_catalog_changes() || list_member_oid(tables->fit, relid))
		return true;
	is_same = digest_of(relid, tables->estate->es_snapshot) == digest_of(relid, NULL);
	caller = MemoryContextSwitchTo(tables->estate->es_query_cxt);
	if (is_same)
		tables->fit = lappend_oid(tables->fit, relid);
	else
		tables->unfit = lappend_oid(tables->unfit, relid);
	MemoryContextSwitchTo(caller);
	return is_same;
}

bool
kluster_are_as_in_snapshots(KlusterLaterTables *tables, const List *relids)
{
	const ListCell *cell;

	foreach(cell, relids)
		if (!is_as_in_snapshots(tables, lfirst_oid(cell)))
			return false;
	return true;
}
