/*
 * conversion.c: turns a sharded table into a partitioned one and back, only in the catalogs.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_foreign_data_wrapper.h"
#include "catalog/pg_foreign_server.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_statistic.h"
#include "commands/cluster.h"
#include "commands/defrem.h"
#include "nodes/makefuncs.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "definitions/distribution/conversion.h"
#include "definitions/distribution/partitions.h"
#include "definitions/distribution/stored_key.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_track.h"
#include "index/index_column.h"
#include "table/foreign_key.h"
#include "table/table_shape.h"

static HeapTuple
copy_of(int cache, Oid oid)
{
	HeapTuple row = SearchSysCacheCopy1(cache, ObjectIdGetDatum(oid));

	if (!HeapTupleIsValid(row))
		elog(ERROR, "cache lookup failed for object %u", oid);
	return row;
}

static void
store(Oid catalog_oid, HeapTuple row)
{
	Relation catalog = table_open(catalog_oid, RowExclusiveLock);

	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, RowExclusiveLock);
}

/* They say how the shard stores the columns. */
static void
remove_column_options(Relation table)
{
	Relation catalog = table_open(AttributeRelationId, RowExclusiveLock);
	int column = Anum_pg_attribute_attfdwoptions;
	Datum none = (Datum) 0;
	bool is_null = true;

	for (int number = 1; number <= RelationGetNumberOfAttributes(table); number++)
	{
		HeapTuple row = SearchSysCacheCopyAttNum(RelationGetRelid(table), (AttrNumber) number);

		if (row == NULL || heap_attisnull(row, column, RelationGetDescr(catalog)))
			continue;
		row = heap_modify_tuple_by_cols(row, RelationGetDescr(catalog), 1, &column, &none, &is_null);
		CatalogTupleUpdate(catalog, &row->t_self, row);
	}
	table_close(catalog, RowExclusiveLock);
}

static void
convert_indexes(Relation table)
{
	ListCell *cell;

	if (!kluster_follows_new_rule(KLUSTER_AS_ORDINARY, true))
		mark_index_clustered(table, InvalidOid, true);
	CommandCounterIncrement();
	foreach(cell, RelationGetIndexList(table))
		kluster_set_index_option(lfirst_oid(cell), kluster_index_option(NIL));
}

static void
let_foreign_keys_be_inherited(Oid relid, bool may)
{
	ListCell *cell;

	foreach(cell, kluster_own_foreign_keys(relid))
	{
		HeapTuple row = copy_of(CONSTROID, ((const KlusterForeignKey *) lfirst(cell))->constraint);

		((Form_pg_constraint) GETSTRUCT(row))->connoinherit = !may;
		store(ConstraintRelationId, row);
	}
}

void
kluster_report_inherited_constraint(const char *table)
{
	if (!kluster_replaying())
		ereport(NOTICE,
				(errmsg("a constraint of distributed table \"%s\" is kept without NO INHERIT", table),
				 errdetail("It holds for all rows of the table, and no table can inherit from this one.")));
}

static void
let_checks_be_inherited(Relation table)
{
	Relation catalog = table_open(ConstraintRelationId, RowExclusiveLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&key, Anum_pg_constraint_conrelid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationGetRelid(table)));
	scan = systable_beginscan(catalog, ConstraintRelidTypidNameIndexId, true, NULL, 1, &key);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		HeapTuple copy = heap_copytuple(row);
		Form_pg_constraint form = (Form_pg_constraint) GETSTRUCT(copy);

		/* What remains are checks, and NOT NULL since PostgreSQL 18. */
		if (!form->connoinherit || OidIsValid(form->conindid) || form->contype == CONSTRAINT_TRIGGER)
			continue;
		form->connoinherit = false;
		CatalogTupleUpdate(catalog, &copy->t_self, copy);
		kluster_report_inherited_constraint(RelationGetRelationName(table));
	}
	systable_endscan(scan);
	table_close(catalog, RowExclusiveLock);
}

/* They describe the same rows, which are now those of the partitions, or no longer. Extended statistics come with the next sample. */
static void
convert_statistics(Relation table, bool is_inherited)
{
	Relation catalog = table_open(StatisticRelationId, RowExclusiveLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;
	List *own = NIL;
	ListCell *cell;

	ScanKeyInit(&key, Anum_pg_statistic_starelid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationGetRelid(table)));
	scan = systable_beginscan(catalog, StatisticRelidAttnumInhIndexId, true, NULL, 1, &key);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		/* Of the past. */
		if (((Form_pg_statistic) GETSTRUCT(row))->stainherit == is_inherited)
			CatalogTupleDelete(catalog, &row->t_self);
		else
			own = lappend(own, heap_copytuple(row));
	}
	systable_endscan(scan);
	foreach(cell, own)
	{
		row = lfirst(cell);
		((Form_pg_statistic) GETSTRUCT(row))->stainherit = is_inherited;
		CatalogTupleUpdate(catalog, &row->t_self, row);
	}
	table_close(catalog, RowExclusiveLock);
	foreach(cell, RelationGetStatExtList(table))
		RemoveStatisticsDataById(lfirst_oid(cell), !is_inherited);
}

void
kluster_set_relation_kind(Oid relid, char kind)
{
	HeapTuple row = copy_of(RELOID, relid);

	((Form_pg_class) GETSTRUCT(row))->relkind = kind;
	store(RelationRelationId, row);
	CommandCounterIncrement();
}

static void
change_kind(Oid relid, char kind)
{
	HeapTuple row = copy_of(RELOID, relid);
	Form_pg_class form = (Form_pg_class) GETSTRUCT(row);

	form->relkind = kind;
	form->relam = InvalidOid;
	form->relhassubclass = false;
	/* So it gets a new sample, after its partitions if it has some. */
	form->reltuples = -1;
	form->relpages = 0;
	store(RelationRelationId, row);
	CommandCounterIncrement();
}

static void
leave_server(Oid relid)
{
	Relation catalog = table_open(ForeignTableRelationId, RowExclusiveLock);

	CatalogTupleDelete(catalog, &copy_of(FOREIGNTABLEREL, relid)->t_self);
	table_close(catalog, RowExclusiveLock);
	(void) deleteDependencyRecordsForClass(RelationRelationId, relid, ForeignServerRelationId,
										   DEPENDENCY_NORMAL);
	(void) deleteDependencyRecordsForClass(RelationRelationId, relid, ForeignDataWrapperRelationId,
										   DEPENDENCY_NORMAL);
}

void
kluster_make_partitioned(Oid relid, const List *columns)
{
	Relation table = table_open(relid, NoLock);

	KLUSTER_ASSERT(kluster_has_exclusive_lock(relid));
	KLUSTER_ASSERT(list_length(columns) <= PARTITION_MAX_KEYS);
	remove_column_options(table);
	convert_indexes(table);
	let_foreign_keys_be_inherited(relid, true);
	let_checks_be_inherited(table);
	convert_statistics(table, true);
	table_close(table, NoLock);
	leave_server(relid);
	/* As in CREATE TABLE, the table is without its key for a moment. PostgreSQL reads the key only when it needs it. */
	change_kind(relid, RELKIND_PARTITIONED_TABLE);
	kluster_store_key(relid, kluster_key_of_columns(relid, columns));
}

void
kluster_make_sharded(Oid relid, const char *shard)
{
	CreateForeignTableStmt *foreign = makeNode(CreateForeignTableStmt);
	Relation table;

	KLUSTER_ASSERT(kluster_has_exclusive_lock(relid) && !get_rel_relispartition(relid));
	kluster_remove_key(relid);
	change_kind(relid, RELKIND_FOREIGN_TABLE);
	foreign->servername = KLUSTER_SERVER;
	foreign->options = list_make2(makeDefElem("shard", (Node *) makeString(pstrdup(shard)), -1),
								  makeDefElem("managed", (Node *) makeString(pstrdup("true")), -1));
	CreateForeignTable(foreign, relid);
	table = table_open(relid, NoLock);
	let_foreign_keys_be_inherited(relid, false);
	convert_statistics(table, false);
	table_close(table, NoLock);
	CommandCounterIncrement();
}

void
kluster_inherit_not_valid(Oid parent, Oid partition)
{
	Relation table = table_open(parent, NoLock);
	const TupleConstr *rules = RelationGetDescr(table)->constr;
	List *names = NIL;
	ListCell *cell;

	for (int i = 0; rules != NULL && i < rules->num_check; i++)
		if (!rules->check[i].ccvalid)
			names = lappend(names, pstrdup(rules->check[i].ccname));
	table_close(table, NoLock);
	foreach(cell, names)
	{
		HeapTuple row = copy_of(CONSTROID, get_relation_constraint_oid(partition, lfirst(cell), false));

		((Form_pg_constraint) GETSTRUCT(row))->convalidated = false;
		store(ConstraintRelationId, row);
		CacheInvalidateRelcacheByRelid(partition);
	}
	CommandCounterIncrement();
}
