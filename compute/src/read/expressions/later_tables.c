/*
 * later_tables.c: compares the rows that describe a table in the catalogs, as the statement sees them and as they are. TRUNCATE and DDL
 * that was rolled back leave no trace there, so after any DDL the shard is asked too.
 */
#include "postgres.h"

#include <mysqld_error.h>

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
#include "read/deparse.h"
#include "read/expressions/later_tables.h"
#include "remote/connection.h"
#include "remote/connections/failure.h"
#include "remote/statements/statement.h"
#include "remote/transactions/snapshot.h"
#include "table/table_shape.h"
#include "topology/freshness.h"

/* Each differs after DDL. */
typedef struct Marks
{
	uint64 catalogs;
	int64 shards;
} Marks;

struct KlusterLaterTables
{
	const EState *estate;
	Marks before; /* the snapshots */
	List *unfit;
	List *fit;
	Marks compared; /* for these; an error that is caught releases their locks */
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

static Marks
present_marks(void)
{
	return (Marks){kluster_catalog_changes(), kluster_defined_at()};
}

KlusterLaterTables *
kluster_watch_later_tables(const EState *estate)
{
	KlusterLaterTables *tables = MemoryContextAlloc(estate->es_query_cxt, sizeof(KlusterLaterTables));

	*tables = (KlusterLaterTables){estate, present_marks(), NIL, NIL, {0}};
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
is_too_new(KlusterConnection *connection)
{
	return kluster_error_code(connection) == ER_TABLE_DEF_CHANGED;
}

static bool
can_be_read(uint32 shard, Oid relid)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT 1 INTO @kluster_held FROM ");
	kluster_append_table(&sql, kluster_table(relid));
	appendStringInfoString(&sql, " LIMIT 1");
	return kluster_execute_unless(kluster_has_snapshots_aside() ? kluster_snapshot_aside(shard)
																: kluster_connection_in_snapshot(shard),
								  sql.data, NULL, is_too_new);
}

static bool
is_as_in_snapshots(KlusterLaterTables *tables, uint32 shard, Oid relid)
{
	Marks now = present_marks();
	bool is_same;
	MemoryContext caller;

	if (list_member_oid(tables->unfit, relid))
		return false;
	if (tables->compared.catalogs != now.catalogs || tables->compared.shards != now.shards)
	{
		list_free(tables->fit);
		tables->fit = NIL;
		tables->compared = now;
	}
	if (list_member_oid(tables->fit, relid))
		return true;
	is_same = (tables->before.catalogs == now.catalogs ||
			   digest_of(relid, tables->estate->es_snapshot) == digest_of(relid, NULL)) &&
			  (tables->before.shards == now.shards || can_be_read(shard, relid));
	caller = MemoryContextSwitchTo(tables->estate->es_query_cxt);
	if (is_same)
		tables->fit = lappend_oid(tables->fit, relid);
	else
		tables->unfit = lappend_oid(tables->unfit, relid);
	MemoryContextSwitchTo(caller);
	return is_same;
}

bool
kluster_are_as_in_snapshots(KlusterLaterTables *tables, uint32 shard, const List *relids)
{
	const ListCell *cell;

	foreach(cell, relids)
		if (!is_as_in_snapshots(tables, shard, lfirst_oid(cell)))
			return false;
	return true;
}
