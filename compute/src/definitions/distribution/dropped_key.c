/*
 * dropped_key.c: finds the distributed tables from which a statement drops a distribution column.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_opclass.h"
#include "catalog/pg_partitioned_table.h"
#include "catalog/pg_shdepend.h"
#include "commands/user.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "definitions/distribution/dropped_key.h"
#include "definitions/distribution/new_types.h"
#include "table/part.h"

/* Without locks, find_all_inheritors() could fail for a partition that is being dropped. */
static List *
distributed_by(Oid relid, const char *column)
{
	List *tables = NIL;
	ListCell *cell;

	if (kluster_is_distribution_column(list_make1_oid(relid), column))
		return list_make1_oid(relid);
	foreach(cell, get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE
					  ? find_inheritance_children(relid, NoLock)
					  : NIL)
		tables = list_concat(tables, distributed_by(lfirst_oid(cell), column));
	return tables;
}

static List *
altered_tables(const AlterTableStmt *statement)
{
	List *tables = NIL;
	ListCell *cell;

	foreach(cell, statement->cmds)
	{
		const AlterTableCmd *command = lfirst(cell);
		Oid relid = command->subtype == AT_DropColumn ? RangeVarGetRelid(statement->relation, NoLock, true)
													  : InvalidOid;

		/* PostgreSQL has the error for an inherited column. */
		if (OidIsValid(relid) && !get_rel_relispartition(relid))
			tables = list_concat_unique_oid(tables, distributed_by(relid, command->name));
	}
	return tables;
}

/* Only those on which a type or a collation can depend. */
static void
add_named(ObjectAddresses *dropped, const DropStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->objects)
	{
		ObjectAddress object;
		Relation none;

		switch (statement->removeType)
		{
			case OBJECT_TABLE:
			case OBJECT_FOREIGN_TABLE:
			case OBJECT_VIEW:
			case OBJECT_MATVIEW:
			case OBJECT_SEQUENCE:
				ObjectAddressSet(object, RelationRelationId,
								 RangeVarGetRelid(makeRangeVarFromNameList(lfirst(cell)), NoLock, true));
				break;
			case OBJECT_INDEX:
			case OBJECT_TRIGGER:
			case OBJECT_RULE:
			case OBJECT_POLICY:
				return;
			default:
				object =
					get_object_address(statement->removeType, lfirst(cell), &none, AccessShareLock, true);
				/* Two statements that kept this lock would be in a deadlock. */
				if (OidIsValid(object.objectId))
					UnlockDatabaseObject(object.classId, object.objectId, 0, AccessShareLock);
		}
		add_exact_object_address(&object, dropped);
	}
}

static void
add_owned(ObjectAddresses *dropped, const DropOwnedStmt *statement)
{
	List *roles = roleSpecsToIds(statement->roles);
	Relation catalog = table_open(SharedDependRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	HeapTuple row;

	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Form_pg_shdepend form = (Form_pg_shdepend) GETSTRUCT(row);

		if (form->dbid == MyDatabaseId && form->deptype == SHARED_DEPENDENCY_OWNER &&
			list_member_oid(roles, form->refobjid))
			add_exact_object_address(&(ObjectAddress){form->classid, form->objid}, dropped);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
}

/* A table has these only because of its partition key. */
static bool
is_for_key(const FormData_pg_depend *dependency)
{
	return dependency->classid == RelationRelationId && dependency->objsubid == 0 &&
		   (dependency->refclassid == CollationRelationId ||
			dependency->refclassid == OperatorClassRelationId);
}

static bool
goes_with(ObjectAddress object, const ObjectAddresses *dropped, ObjectAddresses *seen)
{
	bool goes = object_address_present(&object, dropped);
	Relation catalog;
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;

	if (goes || object_address_present(&object, seen))
		return goes;
	check_stack_depth();
	add_exact_object_address(&object, seen);
	catalog = table_open(DependRelationId, AccessShareLock);
	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(object.classId));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(object.objectId));
	scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, lengthof(keys), keys);
	while (!goes && HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Form_pg_depend form = (Form_pg_depend) GETSTRUCT(row);

		goes = form->objsubid == object.objectSubId && !is_for_key(form) &&
			   goes_with((ObjectAddress){form->refclassid, form->refobjid, form->refobjsubid}, dropped, seen);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return goes;
}

/* `column`: 0 for the table. */
static bool
is_reached(Oid relid, AttrNumber column, const ObjectAddresses *dropped)
{
	ObjectAddresses *seen = new_object_addresses();
	bool is = goes_with((ObjectAddress){RelationRelationId, relid, column}, dropped, seen);

	free_object_addresses(seen);
	return is;
}

static List *
reached_tables(Node *statement)
{
	ObjectAddresses *dropped = new_object_addresses();
	Relation catalog;
	SysScanDesc scan;
	HeapTuple row;
	List *tables = NIL;

	if (IsA(statement, DropStmt))
		add_named(dropped, castNode(DropStmt, statement));
	else
		add_owned(dropped, castNode(DropOwnedStmt, statement));
	catalog = table_open(PartitionedRelationId, AccessShareLock);
	scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Form_pg_partitioned_table key = (Form_pg_partitioned_table) GETSTRUCT(row);

		for (int i = 0; key->partstrat == PARTITION_STRATEGY_HASH && i < key->partnatts; i++)
			if (is_reached(key->partrelid, key->partattrs.values[i], dropped) &&
				!is_reached(key->partrelid, 0, dropped) && kluster_is_distributed(key->partrelid))
				tables = list_append_unique_oid(tables, key->partrelid);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return tables;
}

List *
kluster_tables_losing_key(Node *statement)
{
	if (IsA(statement, AlterTableStmt))
		return altered_tables(castNode(AlterTableStmt, statement));
	if ((IsA(statement, DropStmt) && castNode(DropStmt, statement)->behavior == DROP_CASCADE) ||
		(IsA(statement, DropOwnedStmt) && castNode(DropOwnedStmt, statement)->behavior == DROP_CASCADE))
		return reached_tables(statement);
	return NIL;
}
