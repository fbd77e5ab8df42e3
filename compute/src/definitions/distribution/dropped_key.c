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
#include "catalog/pg_constraint.h"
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

/* Returns whether there are any. */
static bool
add_cascading(ObjectAddresses *dropped, const AlterTableStmt *statement)
{
	bool has = false;
	ListCell *cell;

	foreach(cell, statement->cmds)
	{
		const AlterTableCmd *command = lfirst(cell);
		Oid relid = command->behavior == DROP_CASCADE ? RangeVarGetRelid(statement->relation, NoLock, true)
													  : InvalidOid;
		ObjectAddress object = InvalidObjectAddress;

		if (OidIsValid(relid) && command->subtype == AT_DropConstraint)
			ObjectAddressSet(object, ConstraintRelationId,
							 get_relation_constraint_oid(relid, command->name, true));
		if (OidIsValid(relid) && command->subtype == AT_DropColumn && get_attnum(relid, command->name) > 0 &&
			!get_rel_relispartition(relid))
			ObjectAddressSubSet(object, RelationRelationId, relid, get_attnum(relid, command->name));
		add_exact_object_address(&object, dropped);
		has |= OidIsValid(object.objectId);
	}
	return has;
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

/* The dependencies of the object, or those on it. */
static List *
dependencies_at(ObjectAddress object, bool is_referenced)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	ScanKeyData keys[3];
	SysScanDesc scan;
	HeapTuple row;
	List *found = NIL;

	ScanKeyInit(&keys[0], is_referenced ? Anum_pg_depend_refclassid : Anum_pg_depend_classid,
				BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(object.classId));
	ScanKeyInit(&keys[1], is_referenced ? Anum_pg_depend_refobjid : Anum_pg_depend_objid,
				BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(object.objectId));
	ScanKeyInit(&keys[2], is_referenced ? Anum_pg_depend_refobjsubid : Anum_pg_depend_objsubid,
				BTEqualStrategyNumber, F_INT4EQ, Int32GetDatum(object.objectSubId));
	scan = systable_beginscan(catalog, is_referenced ? DependReferenceIndexId : DependDependerIndexId, true,
							  NULL, lengthof(keys), keys);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
		found = lappend(found, GETSTRUCT(heap_copytuple(row)));
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

/* As the rule of a view does. A distribution column would too, which is to be prevented. */
static bool
takes_owner_along(const FormData_pg_depend *dependency)
{
	return dependency->deptype == DEPENDENCY_EXTENSION ||
		   (dependency->deptype == DEPENDENCY_INTERNAL &&
			(dependency->objsubid == 0 || !kluster_is_distributed(dependency->objid)));
}

static bool
goes_with(ObjectAddress object, const ObjectAddresses *dropped, ObjectAddresses *seen)
{
	/* With the number 0, a table would also stand for its columns. */
	ObjectAddress visit = {object.classId, object.objectId,
						   object.objectSubId == 0 ? PG_INT32_MAX : object.objectSubId};
	bool goes = object_address_present(&object, dropped);
	ListCell *cell;

	if (goes || object_address_present(&visit, seen))
		return goes;
	check_stack_depth();
	add_exact_object_address(&visit, seen);
	foreach(cell, dependencies_at(object, false))
	{
		Form_pg_depend form = lfirst(cell);

		if (!is_for_key(form) &&
			goes_with((ObjectAddress){form->refclassid, form->refobjid, form->refobjsubid}, dropped, seen))
			return true;
	}
	foreach(cell, dependencies_at(object, true))
	{
		Form_pg_depend form = lfirst(cell);

		if (takes_owner_along(form) &&
			goes_with((ObjectAddress){form->classid, form->objid, form->objsubid}, dropped, seen))
			return true;
	}
	return object.objectSubId != 0 &&
		   goes_with((ObjectAddress){object.classId, object.objectId}, dropped, seen);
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
	else if (IsA(statement, DropOwnedStmt))
		add_owned(dropped, castNode(DropOwnedStmt, statement));
	else if (!add_cascading(dropped, castNode(AlterTableStmt, statement)))
		return NIL;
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
		return list_concat_unique_oid(altered_tables(castNode(AlterTableStmt, statement)),
									  reached_tables(statement));
	if ((IsA(statement, DropStmt) && castNode(DropStmt, statement)->behavior == DROP_CASCADE) ||
		(IsA(statement, DropOwnedStmt) && castNode(DropOwnedStmt, statement)->behavior == DROP_CASCADE))
		return reached_tables(statement);
	return NIL;
}
