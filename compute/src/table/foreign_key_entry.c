/*
 * foreign_key_entry.c: the entries of foreign keys in PostgreSQL's catalogs.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "lib/stringinfo.h"
#include "nodes/value.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "table/foreign_key_entry.h"

KlusterForeignKeyEntry *
kluster_read_foreign_key_entry(Oid constraint)
{
	HeapTuple tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(constraint));
	KlusterForeignKeyEntry *entry = palloc0(sizeof(KlusterForeignKeyEntry));
	Form_pg_constraint form;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "there is no constraint %u", constraint);
	form = (Form_pg_constraint) GETSTRUCT(tuple);
	entry->constraint = constraint;
	entry->relid = form->conrelid;
	entry->name = pstrdup(NameStr(form->conname));
	entry->parent = form->conparentid;
	entry->referenced = form->confrelid;
	entry->index = form->conindid;
	entry->match = form->confmatchtype;
	entry->on_update = form->confupdtype;
	entry->on_delete = form->confdeltype;
	entry->deferrable = form->condeferrable;
	entry->deferred = form->condeferred;
	entry->not_valid = !form->convalidated;
	DeconstructFkConstraintRow(tuple, &entry->count, entry->columns, entry->referenced_columns,
							   entry->between, entry->among_referenced, entry->among_own, &entry->set_count,
							   entry->set_columns);
	ReleaseSysCache(tuple);
	return entry;
}

/* PostgreSQL expects other dependencies for a partition of the referenced table, when it detaches or drops one. */
static void
set_parent(Oid constraint, Oid parent, Oid relid)
{
	ObjectAddress own;
	ObjectAddress above;

	ConstraintSetParentConstraint(constraint, parent, relid);
	CommandCounterIncrement();
	if (kluster_read_foreign_key_entry(parent)->relid != relid)
		return;
	ObjectAddressSet(own, ConstraintRelationId, constraint);
	ObjectAddressSet(above, ConstraintRelationId, parent);
	(void) deleteDependencyRecordsForClass(ConstraintRelationId, constraint, ConstraintRelationId,
										   DEPENDENCY_PARTITION_PRI);
	(void) deleteDependencyRecordsForClass(ConstraintRelationId, constraint, RelationRelationId,
										   DEPENDENCY_PARTITION_SEC);
	recordDependencyOn(&own, &above, DEPENDENCY_INTERNAL);
	CommandCounterIncrement();
}

Oid
kluster_create_foreign_key_entry(Relation relation, const KlusterForeignKeyEntry *entry)
{
	/* Like PostgreSQL: partitions inherit it, other tables do not. */
	bool ends_here = relation->rd_rel->relkind != RELKIND_PARTITIONED_TABLE && !OidIsValid(entry->parent);
	Oid created =
		CreateConstraintEntry(entry->name, RelationGetNamespace(relation), CONSTRAINT_FOREIGN,
							  entry->deferrable, entry->deferred, KLUSTER_ENFORCED(!entry->not_valid),
							  InvalidOid, RelationGetRelid(relation), entry->columns, entry->count,
							  entry->count, InvalidOid, entry->index, entry->referenced,
							  entry->referenced_columns, entry->between, entry->among_referenced,
							  entry->among_own, entry->count, entry->on_update, entry->on_delete,
							  entry->set_columns, entry->set_count, entry->match, NULL, NULL, NULL, true, 0,
							  KLUSTER_WITHOUT_PERIOD(ends_here), false);

	CommandCounterIncrement();
	if (OidIsValid(entry->parent))
		set_parent(created, entry->parent, RelationGetRelid(relation));
	return created;
}

bool
kluster_is_for_referenced_partition(const KlusterForeignKeyEntry *entry)
{
	return OidIsValid(entry->parent) && kluster_read_foreign_key_entry(entry->parent)->relid == entry->relid;
}

bool
kluster_is_inherited_entry(const KlusterForeignKeyEntry *entry)
{
	return OidIsValid(entry->parent) && !kluster_is_for_referenced_partition(entry);
}

List *
kluster_entries_below(Oid constraint)
{
	Relation catalog = table_open(ConstraintRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;
	List *found = NIL;

	ScanKeyInit(&key, Anum_pg_constraint_conparentid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(constraint));
	scan = systable_beginscan(catalog, ConstraintParentIndexId, true, NULL, 1, &key);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		found = lappend_oid(found, ((Form_pg_constraint) GETSTRUCT(tuple))->oid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

void
kluster_set_foreign_key_timing(Oid constraint, bool deferrable, bool deferred)
{
	Relation catalog = table_open(ConstraintRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(constraint));
	ListCell *cell;

	((Form_pg_constraint) GETSTRUCT(tuple))->condeferrable = deferrable;
	((Form_pg_constraint) GETSTRUCT(tuple))->condeferred = deferred;
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	heap_freetuple(tuple);
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
	foreach(cell, kluster_entries_below(constraint))
		kluster_set_foreign_key_timing(lfirst_oid(cell), deferrable, deferred);
}

char *
kluster_choose_foreign_key_name(Relation relation, const List *columns)
{
	StringInfoData names;
	const ListCell *cell;

	initStringInfo(&names);
	foreach(cell, columns)
	{
		appendStringInfo(&names, "%s%s", names.len > 0 ? "_" : "", strVal(lfirst(cell)));
		if (names.len >= NAMEDATALEN)
			break;
	}
	return ChooseConstraintName(RelationGetRelationName(relation), names.data, "fkey",
								RelationGetNamespace(relation), NIL);
}
