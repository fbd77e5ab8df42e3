/*
 * part.c: the partitions that `distribute_by` generates, which are called the parts of their table.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "base/own_program.h"
#include "catalog/dependency.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_partitioned_table.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_type.h"
#include "commands/comment.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/stored_expressions.h"
#include "table/part.h"

void
kluster_mark_as_part(Oid table, Oid partition)
{
	ObjectAddress whole;
	ObjectAddress part;

	ObjectAddressSet(whole, RelationRelationId, table);
	ObjectAddressSet(part, RelationRelationId, partition);
	recordDependencyOn(&part, &whole, DEPENDENCY_AUTO);
}

Oid
kluster_table_of_part(Oid relid)
{
	Relation catalog;
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;
	Oid table = InvalidOid;
	int count = 0;

	if (!get_rel_relispartition(relid) || get_rel_relkind(relid) != RELKIND_FOREIGN_TABLE)
		return InvalidOid;
	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relid));
	catalog = table_open(DependRelationId, AccessShareLock);
	scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, lengthof(keys), keys);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Form_pg_depend dependency = (Form_pg_depend) GETSTRUCT(row);

		if (dependency->refclassid != RelationRelationId || dependency->deptype != DEPENDENCY_AUTO ||
			dependency->objsubid != 0)
			continue;
		table = dependency->refobjid;
		count++;
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return count > 1 ? table : InvalidOid;
}

bool
kluster_has_hash_key(Oid relid)
{
	HeapTuple row = SearchSysCache1(PARTRELID, ObjectIdGetDatum(relid));
	bool is_hash;

	if (!HeapTupleIsValid(row))
		return false;
	is_hash = ((Form_pg_partitioned_table) GETSTRUCT(row))->partstrat == PARTITION_STRATEGY_HASH;
	ReleaseSysCache(row);
	return is_hash;
}

static List *
hash_partitions(Oid relid)
{
	return kluster_has_hash_key(relid) ? find_inheritance_children(relid, NoLock) : NIL;
}

List *
kluster_table_parts(Oid relid)
{
	List *parts = NIL;
	ListCell *cell;

	foreach(cell, hash_partitions(relid))
		if (kluster_table_of_part(lfirst_oid(cell)) == relid)
			parts = lappend_oid(parts, lfirst_oid(cell));
	return parts;
}

bool
kluster_is_distributed(Oid relid)
{
	ListCell *cell;

	foreach(cell, hash_partitions(relid))
		if (kluster_table_of_part(lfirst_oid(cell)) == relid)
			return true;
	return false;
}

const PartitionBoundSpec *
kluster_bound_of(Oid part)
{
	HeapTuple row = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(part));
	bool is_null = true;
	Datum bound =
		row == NULL ? (Datum) 0 : SysCacheGetAttr(RELOID, row, Anum_pg_class_relpartbound, &is_null);

	return is_null ? NULL : castNode(PartitionBoundSpec, stringToNode(TextDatumGetCString(bound)));
}

List *
kluster_parts_by_remainder(Oid relid)
{
	List *parts = kluster_table_parts(relid);
	List *ordered = list_copy(parts);
	ListCell *cell;

	foreach(cell, parts)
	{
		const PartitionBoundSpec *bound = kluster_bound_of(lfirst_oid(cell));

		if (bound == NULL || bound->modulus != list_length(parts))
			return NIL;
		lfirst_oid(list_nth_cell(ordered, bound->remainder)) = lfirst_oid(cell);
	}
	return ordered;
}

static bool
is_inherited_trigger(Oid trigger)
{
	Relation catalog = table_open(TriggerRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;
	bool is;

	ScanKeyInit(&key, Anum_pg_trigger_oid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(trigger));
	scan = systable_beginscan(catalog, TriggerOidIndexId, true, NULL, 1, &key);
	row = systable_getnext(scan);
	is = row == NULL || OidIsValid(((Form_pg_trigger) GETSTRUCT(row))->tgparentid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return is;
}

static bool
comes_from_table(const FormData_pg_depend *dependency)
{
	HeapTuple row;

	switch (dependency->classid)
	{
		case TypeRelationId:
		case AttrDefaultRelationId:
			return true;
		case RelationRelationId:
			/* A column that is generated depends on others. */
			return dependency->objid == dependency->refobjid || get_rel_relispartition(dependency->objid);
		case TriggerRelationId:
			return is_inherited_trigger(dependency->objid);
		case ConstraintRelationId:
			row = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(dependency->objid));
			return row == NULL || !((Form_pg_constraint) GETSTRUCT(row))->conislocal ||
				   OidIsValid(((Form_pg_constraint) GETSTRUCT(row))->conparentid);
		default:
			return false;
	}
}

bool
kluster_has_own_object(Oid part, ObjectAddress *object)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;
	bool found = false;

	if (object != NULL)
		*object = InvalidObjectAddress;
	ScanKeyInit(&keys[0], Anum_pg_depend_refclassid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_refobjid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(part));
	scan = systable_beginscan(catalog, DependReferenceIndexId, true, NULL, lengthof(keys), keys);
	while (!found && HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Form_pg_depend dependency = (Form_pg_depend) GETSTRUCT(row);

		found = !comes_from_table(dependency);
		if (found && object != NULL)
			ObjectAddressSubSet(*object, dependency->classid, dependency->objid, dependency->objsubid);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found || GetComment(part, RelationRelationId, 0) != NULL;
}

static List *
default_of(const FormData_pg_attribute *column)
{
	return kluster_stored_expressions(AttrDefaultRelationId,
									  GetAttrDefaultOid(column->attrelid, column->attnum));
}

const char *
kluster_own_column_rule(Oid part)
{
	Oid table = kluster_table_of_part(part);
	HeapTuple row;

	for (AttrNumber number = 1;
		 (row = SearchSysCacheCopy2(ATTNUM, ObjectIdGetDatum(part), Int16GetDatum(number))) != NULL; number++)
	{
		Form_pg_attribute own = (Form_pg_attribute) GETSTRUCT(row);
		HeapTuple inherited = SearchSysCacheCopyAttName(table, NameStr(own->attname));
		Form_pg_attribute whole = inherited == NULL ? NULL : (Form_pg_attribute) GETSTRUCT(inherited);

		if (whole == NULL)
			continue;
		if (own->attnotnull && !whole->attnotnull)
			return psprintf("NOT NULL of column \"%s\"", NameStr(own->attname));
		if (own->atthasdef && own->attgenerated == '\0' && !equal(default_of(own), default_of(whole)))
			return psprintf("the default of column \"%s\"", NameStr(own->attname));
	}
	return NULL;
}

bool
kluster_manages_parts(void)
{
	KlusterProgram program = kluster_program_named(application_name);

	return program != KLUSTER_APPLICATION && program != KLUSTER_BACKUP_DUMP &&
		   superuser_arg(GetSessionUserId());
}

char *
kluster_whole_name(Oid relid)
{
	Oid table = kluster_table_of_part(relid);

	return get_rel_name(OidIsValid(table) ? table : relid);
}
