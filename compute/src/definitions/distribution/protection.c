/*
 * protection.c: the owner, the privileges and the row level security of the parts of a distributed table.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "commands/tablecmds.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/relation_facts.h"
#include "definitions/distribution/partitions.h"
#include "definitions/distribution/protection.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_kept.h"
#include "definitions/tables/ddl_policy.h"
#include "table/dump.h"
#include "table/part.h"
#include "table/table_shape.h"

/* What a role gets on the parts with the table. PostgreSQL checks TRIGGER, and TRUNCATE with CASCADE, for each partition. */
#define PASSED_ON (ACL_SELECT | ACL_TRIGGER | ACL_TRUNCATE)

/* The privileges on a table or a column, in their catalog. */
typedef struct Grants
{
	Oid relid;
	AttrNumber column; /* 0: the table */
	HeapTuple row;
	int field;
	Acl *list; /* NULL: the default */
} Grants;

static Grants
read_grants(Oid relid, AttrNumber column)
{
	Grants grants = {relid, column};
	bool is_null;
	Datum list;

	grants.row = column == 0 ? SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relid))
							 : SearchSysCacheCopyAttNum(relid, column);
	if (!HeapTupleIsValid(grants.row))
		elog(ERROR, "cache lookup failed for relation %u", relid);
	grants.field = column == 0 ? Anum_pg_class_relacl : Anum_pg_attribute_attacl;
	list = SysCacheGetAttr(column == 0 ? RELOID : ATTNUM, grants.row, grants.field, &is_null);
	grants.list = is_null ? NULL : DatumGetAclPCopy(list);
	return grants;
}

/* Returns false if nothing changes. */
static bool
replace_grants(Grants grants, Acl *list)
{
	Relation catalog;
	Datum value = PointerGetDatum(list);
	bool is_null = list == NULL;
	Oid *former_roles;
	Oid *roles;
	int former_count = aclmembers(grants.list, &former_roles);
	int count = aclmembers(list, &roles);
	HeapTuple row;

	if ((grants.list == NULL) == is_null && aclequal(grants.list, list))
		return false;
	catalog = table_open(grants.column == 0 ? RelationRelationId : AttributeRelationId, RowExclusiveLock);
	row =
		heap_modify_tuple_by_cols(grants.row, RelationGetDescr(catalog), 1, &grants.field, &value, &is_null);
	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, RowExclusiveLock);
	updateAclDependencies(RelationRelationId, grants.relid, grants.column, kluster_owner_of(grants.relid),
						  former_count, former_roles, count, roles);
	CommandCounterIncrement();
	return true;
}

static AclMode
granted_alike(const Acl *list, const AclItem *like)
{
	for (int i = 0; list != NULL && i < ACL_NUM(list); i++)
		if (ACL_DAT(list)[i].ai_grantee == like->ai_grantee &&
			ACL_DAT(list)[i].ai_grantor == like->ai_grantor)
			return ACL_DAT(list)[i].ai_privs;
	return ACL_NO_RIGHTS;
}

/* pg_restore --jobs can grant on a part before it does on the table. Until then this gives no access. */
static bool
only_adds(const GrantStmt *statement)
{
	return kluster_follows_new_rule("keeps grants of parts", statement->is_grant && kluster_restores_dump());
}

static bool
follow_grants(Grants table, Grants part, bool keeps)
{
	Acl *list = table.list;
	int count = 0;

	if (list == NULL)
		return !keeps && replace_grants(part, NULL);
	for (int i = 0; i < ACL_NUM(list); i++)
	{
		AclItem item = ACL_DAT(list)[i];

		if (item.ai_grantee != kluster_owner_of(table.relid))
			item.ai_privs &= PASSED_ON | ACL_GRANT_OPTION_FOR(PASSED_ON) | granted_alike(part.list, &item);
		if (item.ai_privs != ACL_NO_RIGHTS)
			ACL_DAT(list)[count++] = item;
	}
	ACL_NUM(list) = count;
	SET_VARSIZE(list, ACL_N_SIZE(count));
	if (keeps && part.list != NULL)
		return replace_grants(part, aclmerge(list, part.list, kluster_owner_of(part.relid)));
	return replace_grants(part, count == 0 && part.column != 0 ? NULL : list);
}

/* Returns false if the part had them already. `keeps`: it loses none. */
static bool
take_privileges(Oid table, Oid part, bool keeps)
{
	bool changes = follow_grants(read_grants(table, 0), read_grants(part, 0), keeps);
	const char *name;

	for (AttrNumber column = 1; (name = get_attname(table, column, true)) != NULL; column++)
		if (get_attnum(part, name) != InvalidAttrNumber)
			changes |=
				follow_grants(read_grants(table, column), read_grants(part, get_attnum(part, name)), keeps);
	return changes;
}

static void
take_row_security(Oid relid, Oid part, bool with_force)
{
	Relation table = table_open(relid, NoLock);

	kluster_set_row_security(part,
							 table->rd_rel->relrowsecurity ? AT_EnableRowSecurity : AT_DisableRowSecurity);
	CommandCounterIncrement();
	if (with_force)
		kluster_set_row_security(part, table->rd_rel->relforcerowsecurity ? AT_ForceRowSecurity
																		  : AT_NoForceRowSecurity);
	CommandCounterIncrement();
	table_close(table, NoLock);
}

static void
take_owner(Oid table, Oid part)
{
	ATExecChangeOwner(part, kluster_owner_of(table), true, AccessExclusiveLock);
	CommandCounterIncrement();
	kluster_keep_owner_of_indexes(part);
}

void
kluster_adopt_partition(Oid parent, Oid partition)
{
	bool covers_parts;

	if (!OidIsValid(kluster_table_of_part(partition)))
		kluster_mark_as_part(parent, partition);
	CommandCounterIncrement();
	KLUSTER_ASSERT(kluster_table_of_part(partition) == parent);
	covers_parts = kluster_covers_parts(parent);
	take_row_security(parent, partition, covers_parts);
	/* Of default privileges. */
	(void) replace_grants(read_grants(partition, 0), NULL);
	take_owner(parent, partition);
	if (covers_parts)
		(void) take_privileges(parent, partition, false);
}

void
kluster_pass_on_protection(Oid relid, const List *commands)
{
	bool has_owner = false;
	bool has_row_security = false;
	bool has_force = false;
	const ListCell *cell;

	foreach(cell, commands)
	{
		AlterTableType kind = lfirst_node(AlterTableCmd, cell)->subtype;

		has_owner |= kind == AT_ChangeOwner;
		has_row_security |= kind == AT_EnableRowSecurity || kind == AT_DisableRowSecurity;
		has_force |= kind == AT_ForceRowSecurity || kind == AT_NoForceRowSecurity;
	}
	has_force = (has_force || has_row_security) && kluster_covers_parts(relid);
	foreach(cell, has_owner || has_row_security || has_force ? kluster_table_parts(relid) : NIL)
	{
		LockRelationOid(lfirst_oid(cell), AccessExclusiveLock);
		if (has_row_security || has_force)
			take_row_security(relid, lfirst_oid(cell), has_force);
		if (has_owner)
			take_owner(relid, lfirst_oid(cell));
	}
}

static List *
granted_relations(const GrantStmt *statement)
{
	List *relations = NIL;
	const ListCell *cell;

	foreach(cell, statement->objects)
		if (statement->targtype == ACL_TARGET_OBJECT)
			relations = lappend_oid(relations, RangeVarGetRelid(lfirst(cell), NoLock, true));
		else
			relations = list_concat(relations,
									kluster_sharded_tables_of(get_namespace_oid(strVal(lfirst(cell)), true)));
	return relations;
}

void
kluster_pass_on_privileges(const GrantStmt *statement)
{
	List *named;
	List *tables = NIL;
	ListCell *table;
	ListCell *cell;

	if (statement->objtype != OBJECT_TABLE)
		return;
	CommandCounterIncrement();
	named = granted_relations(statement);
	foreach(cell, named)
	{
		Oid relid = kluster_has_hash_key(lfirst_oid(cell)) ? lfirst_oid(cell)
														   : kluster_table_of_part(lfirst_oid(cell));

		tables = list_append_unique_oid(tables, relid);
	}
	foreach(table, tables)
		foreach(cell, kluster_covers_parts(lfirst_oid(table)) ? kluster_table_parts(lfirst_oid(table)) : NIL)
			if (take_privileges(lfirst_oid(table), lfirst_oid(cell), only_adds(statement)) &&
				!only_adds(statement) && !kluster_replaying() && statement->targtype == ACL_TARGET_OBJECT &&
				list_member_oid(named, lfirst_oid(cell)))
				ereport(WARNING,
						(errcode(statement->is_grant ? ERRCODE_WARNING_PRIVILEGE_NOT_GRANTED
													 : ERRCODE_WARNING_PRIVILEGE_NOT_REVOKED),
						 errmsg("the privileges on partition \"%s\" follow those on distributed table \"%s\"",
								get_rel_name(lfirst_oid(cell)), get_rel_name(lfirst_oid(table))),
						 errhint("Change the privileges on the table.")));
}
