/*
 * whole_table.c: keeps utility statements from separating a distributed table and its parts.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_trigger.h"
#include "commands/defrem.h"
#include "commands/tablecmds.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "base/ddl_settings.h"
#include "definitions/distribution/partitions.h"
#include "definitions/distribution/whole_table.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_track.h"
#include "table/dump.h"
#include "table/part.h"
#include "table/part_query.h"
#include "table/table_shape.h"

void
kluster_name_whole_table(Oid relid, RangeVar *name, bool adds_key)
{
	if (name->inh || !kluster_is_distributed(relid))
		return;
	name->inh = kluster_covers_parts(relid);
	if (!name->inh && adds_key && !kluster_replaying())
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("cannot use ONLY for distributed table \"%s\" yet", name->relname),
						errdetail("A compute node of the cluster has an extension before 1.9."),
						errhint("Leave ONLY out.")));
}

void
kluster_make_way_for_index(Oid parent, const AlterTableCmd *command)
{
	Oid table = IndexGetRelation(parent, true);
	Oid attached;
	Oid constraint;
	Relation part;
	Relation index;
	ObjectAddress former;

	if (command->subtype != AT_AttachPartition || !kluster_covers_parts(table))
		return;
	attached = RangeVarGetRelid(castNode(PartitionCmd, command->def)->name, NoLock, false);
	if (kluster_table_of_part(IndexGetRelation(attached, true)) != table)
		return;
	part = table_open(IndexGetRelation(attached, false), AccessExclusiveLock);
	ObjectAddressSet(former, RelationRelationId, index_get_partition(part, parent));
	table_close(part, NoLock);
	if (!OidIsValid(former.objectId) || former.objectId == attached)
		return;
	index = index_open(former.objectId, AccessExclusiveLock);
	IndexSetParentIndex(index, InvalidOid);
	index_close(index, NoLock);
	constraint = get_index_constraint(former.objectId);
	if (OidIsValid(constraint))
	{
		if (OidIsValid(get_index_constraint(parent)))
			ConstraintSetParentConstraint(constraint, InvalidOid, InvalidOid);
		CommandCounterIncrement();
		ObjectAddressSet(former, ConstraintRelationId, constraint);
	}
	performDeletion(&former, DROP_RESTRICT, PERFORM_DELETION_INTERNAL);
	CommandCounterIncrement();
}

void
kluster_free_index_name(Oid relid, const char *name)
{
	Oid schema = get_rel_namespace(relid);
	Oid index = name == NULL ? InvalidOid : get_relname_relid(name, schema);
	/* It can be a part of another table, if one of the two was renamed. */
	Oid holder = IndexGetRelation(index, true);

	if (!OidIsValid(kluster_table_of_part(holder)) || !get_rel_relispartition(index) ||
		!object_ownercheck(RelationRelationId, holder, GetUserId()) ||
		!kluster_covers_parts(kluster_table_of_part(relid)))
		return;
	kluster_track_change(holder);
	RenameRelationInternal(index, ChooseRelationName(name, NULL, "part", schema, true), true, true);
	CommandCounterIncrement();
}

static List *
names_in(Node *statement)
{
	if (IsA(statement, TruncateStmt))
		return castNode(TruncateStmt, statement)->relations;
	return IsA(statement, LockStmt) ? castNode(LockStmt, statement)->relations : NIL;
}

PlannedStmt *
kluster_with_whole_tables(PlannedStmt *planned)
{
	ListCell *cell;

	if (names_in(planned->utilityStmt) != NIL)
		planned = copyObject(planned);
	foreach(cell, names_in(planned->utilityStmt))
	{
		RangeVar *name = lfirst_node(RangeVar, cell);

		name->inh = name->inh || kluster_is_distributed(RangeVarGetRelid(name, NoLock, true));
	}
	return planned;
}

/* NULL if the name is not that of a part. */
static Form_pg_class
table_of(const RangeVar *name)
{
	Oid relid = name == NULL ? InvalidOid : kluster_table_of_part(RangeVarGetRelid(name, NoLock, true));
	HeapTuple row = OidIsValid(relid) ? SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relid)) : NULL;

	return row == NULL ? NULL : (Form_pg_class) GETSTRUCT(row);
}

static void
refuse(const RangeVar *name, Form_pg_class table, const char *what)
{
	ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
					errmsg("partition \"%s\" cannot have its own %s", name->relname, what),
					errdetail("It is a part of distributed table \"%s\".", NameStr(table->relname)),
					errhint("Name the table in the statement.")));
}

static void
check_alteration(const AlterTableStmt *statement)
{
	Form_pg_class table = table_of(statement->relation);
	ListCell *cell;

	foreach(cell, table == NULL ? NIL : statement->cmds)
	{
		const AlterTableCmd *command = lfirst_node(AlterTableCmd, cell);

		if (command->subtype == AT_ChangeOwner &&
			get_rolespec_oid(command->newowner, false) != table->relowner)
			refuse(statement->relation, table, "owner");
		if ((command->subtype == AT_DisableRowSecurity && table->relrowsecurity) ||
			(command->subtype == AT_NoForceRowSecurity && table->relforcerowsecurity))
			refuse(statement->relation, table, "row level security");
	}
}

static void
check_schema(const AlterObjectSchemaStmt *statement)
{
	Form_pg_class table = table_of(statement->relation);

	if (table != NULL && get_namespace_oid(statement->newschema, false) != table->relnamespace)
		refuse(statement->relation, table, "schema");
}

static void
check_policy(const CreatePolicyStmt *statement)
{
	Form_pg_class table = table_of(statement->table);

	/* Versions before 1.9 have accepted them, so dumps can have them. */
	if (table != NULL && !kluster_restores_dump())
		refuse(statement->table, table, "policies");
}

/* Versions before 1.9 have left privileges on the parts that were revoked on the table. */
static void
check_privilege(const RangeVar *name, AclMode any)
{
	Form_pg_class table = table_of(name);

	if (table != NULL && pg_class_aclcheck(table->oid, GetUserId(), any) != ACLCHECK_OK)
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_TABLE, NameStr(table->relname));
	if (table != NULL && any == ACL_TRUNCATE)
		kluster_check_change_of_part(table->oid, ACL_TRUNCATE, GetUserId());
}

void
kluster_check_named_parts(Node *statement)
{
	ListCell *cell;

	if (!IsTransactionState() || kluster_replaying() || kluster_local_ddl || kluster_manages_parts())
		return;
	if (IsA(statement, AlterTableStmt))
		check_alteration(castNode(AlterTableStmt, statement));
	else if (IsA(statement, AlterObjectSchemaStmt))
		check_schema(castNode(AlterObjectSchemaStmt, statement));
	else if (IsA(statement, CreatePolicyStmt))
		check_policy(castNode(CreatePolicyStmt, statement));
	else if (IsA(statement, CreateTrigStmt))
		check_privilege(castNode(CreateTrigStmt, statement)->relation, ACL_TRIGGER);
	foreach(cell, names_in(statement))
		check_privilege(lfirst(cell), IsA(statement, TruncateStmt) ? ACL_TRUNCATE : ACL_ALL_RIGHTS_RELATION);
}

void
kluster_drop_trigger_of_parts(Oid relid, const char *name)
{
	ListCell *cell;

	foreach(cell, kluster_covers_parts(relid) ? kluster_table_parts(relid) : NIL)
	{
		ObjectAddress copy = {TriggerRelationId, get_trigger_oid(lfirst_oid(cell), name, true)};

		if (!OidIsValid(copy.objectId) ||
			deleteDependencyRecordsForClass(TriggerRelationId, copy.objectId, TriggerRelationId,
											DEPENDENCY_PARTITION_PRI) == 0)
			continue;
		(void) deleteDependencyRecordsForClass(TriggerRelationId, copy.objectId, RelationRelationId,
											   DEPENDENCY_PARTITION_SEC);
		CommandCounterIncrement();
		performDeletion(&copy, DROP_RESTRICT, PERFORM_DELETION_INTERNAL);
	}
}

void
kluster_take_dumped_part(Oid table, Oid partition, const PlannedStmt *planned, const char *source)
{
	const char *text = source + Max(planned->stmt_location, 0);
	bool is_marked =
		strstr(planned->stmt_len > 0 ? pnstrdup(text, planned->stmt_len) : text, KLUSTER_DUMPED_PART) != NULL;

	/* In another session, the statements of the dump for the keys of the parts would fail (dumped_index.h). */
	if (kluster_has_hash_key(table) && kluster_is_managed(partition) &&
		kluster_follows_new_rule("dumped part", is_marked && kluster_restores_dump()))
		kluster_mark_as_part(table, partition);
	CommandCounterIncrement();
}
