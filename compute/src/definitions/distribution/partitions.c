/*
 * partitions.c: the names, the owner and the privileges of the partitions that `distribute_by` creates.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_inherits.h"
#include "commands/defrem.h"
#include "commands/tablecmds.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/relation_facts.h"
#include "definitions/distribution/partitions.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_policy.h"

static char *
name_of(Oid parent, int series, int remainder)
{
	return makeObjectName(get_rel_name(parent), series == 0 ? NULL : psprintf("%d", series),
						  psprintf("p%d", remainder));
}

/* A table needs its name for its row type too. */
static bool
is_free(Oid parent, int series, int count)
{
	Oid schema = get_rel_namespace(parent);

	for (int remainder = 0; remainder < count; remainder++)
	{
		char *name = name_of(parent, series, remainder);

		if (OidIsValid(get_relname_relid(name, schema)) ||
			SearchSysCacheExists2(TYPENAMENSP, CStringGetDatum(name), ObjectIdGetDatum(schema)))
			return false;
	}
	return true;
}

static void
decide(Oid parent, int *count, int *series)
{
	char *decision = psprintf("partitions of %s: ", kluster_quoted_name(parent));
	const char *decided;

	if (!kluster_replaying())
	{
		for (*series = 0; !is_free(parent, *series, *count); ++*series)
			CHECK_FOR_INTERRUPTS();
		kluster_decide(psprintf("%s%d in series %d", decision, *count, *series));
		return;
	}
	decided = kluster_decision_after(decision);
	if (decided == NULL || sscanf(decided, "%d in series %d", count, series) != 2)
		elog(ERROR, "an entry of the DDL log lacks the partitions of table \"%s\"", get_rel_name(parent));
}

List *
kluster_partition_statements(Oid parent, int count)
{
	char *schema = get_namespace_name(get_rel_namespace(parent));
	List *statements = NIL;
	int series;

	decide(parent, &count, &series);
	for (int remainder = 0; remainder < count; remainder++)
	{
		CreateStmt *statement = makeNode(CreateStmt);

		statement->relation = makeRangeVar(schema, name_of(parent, series, remainder), -1);
		statement->inhRelations = list_make1(makeRangeVar(schema, get_rel_name(parent), -1));
		statement->partbound = makeNode(PartitionBoundSpec);
		statement->partbound->strategy = PARTITION_STRATEGY_HASH;
		statement->partbound->modulus = count;
		statement->partbound->remainder = remainder;
		statement->partbound->location = -1;
		statements = lappend(statements, statement);
	}
	return statements;
}

static void
remove_grants(Oid relid)
{
	Relation catalog = table_open(RelationRelationId, RowExclusiveLock);
	HeapTuple row = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relid));
	int column = Anum_pg_class_relacl;
	bool is_null;
	Datum grants = heap_getattr(row, column, RelationGetDescr(catalog), &is_null);

	if (!is_null)
	{
		Oid *roles;
		int count = aclmembers(DatumGetAclPCopy(grants), &roles);

		updateAclDependencies(RelationRelationId, relid, 0, ((Form_pg_class) GETSTRUCT(row))->relowner, count,
							  roles, 0, NULL);
		is_null = true;
		row = heap_modify_tuple_by_cols(row, RelationGetDescr(catalog), 1, &column, &grants, &is_null);
		CatalogTupleUpdate(catalog, &row->t_self, row);
	}
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
}

/*
 * The mark is a second dependency on the table, beside the one that every partition has. PostgreSQL removes both when the partition
 * is detached, and writes neither into a dump.
 */
static void
mark_as_generated(Oid parent, Oid partition)
{
	ObjectAddress table;
	ObjectAddress part;

	ObjectAddressSet(table, RelationRelationId, parent);
	ObjectAddressSet(part, RelationRelationId, partition);
	recordDependencyOn(&part, &table, DEPENDENCY_AUTO);
}

static bool
is_generated(Oid parent, Oid partition)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;
	int count = 0;

	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(partition));
	scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, lengthof(keys), keys);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Form_pg_depend dependency = (Form_pg_depend) GETSTRUCT(row);

		count += dependency->refclassid == RelationRelationId && dependency->refobjid == parent &&
				 dependency->deptype == DEPENDENCY_AUTO;
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return count > 1;
}

/* The partition gets no policies, so it shows no rows to those whom the policies of the table concern. */
static void
take_row_security(Oid parent, Oid partition)
{
	Relation table = table_open(parent, NoLock);
	bool has_row_security = table->rd_rel->relrowsecurity;

	table_close(table, NoLock);
	kluster_set_row_security(partition, has_row_security ? AT_EnableRowSecurity : AT_DisableRowSecurity);
	CommandCounterIncrement();
}

static void
take_owner(Oid parent, Oid partition)
{
	ATExecChangeOwner(partition, kluster_owner_of(parent), true, AccessExclusiveLock);
	CommandCounterIncrement();
}

void
kluster_adopt_partition(Oid parent, Oid partition)
{
	mark_as_generated(parent, partition);
	take_row_security(parent, partition);
	remove_grants(partition);
	take_owner(parent, partition);
}

void
kluster_pass_on_protection(Oid relid, const List *commands)
{
	bool has_owner = false;
	bool has_row_security = false;
	const ListCell *cell;

	foreach(cell, commands)
	{
		AlterTableType kind = lfirst_node(AlterTableCmd, cell)->subtype;

		has_owner |= kind == AT_ChangeOwner;
		has_row_security |= kind == AT_EnableRowSecurity || kind == AT_DisableRowSecurity;
	}
	if (!has_owner && !has_row_security)
		return;
	foreach(cell, find_inheritance_children(relid, NoLock))
	{
		Oid partition = lfirst_oid(cell);

		if (!is_generated(relid, partition))
			continue;
		LockRelationOid(partition, AccessExclusiveLock);
		if (has_row_security)
			take_row_security(relid, partition);
		if (has_owner)
			take_owner(relid, partition);
		kluster_pass_on_protection(partition, commands);
	}
}
