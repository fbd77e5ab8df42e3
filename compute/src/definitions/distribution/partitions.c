/*
 * partitions.c: the names, the owner and the privileges of the partitions that `distribute_by` creates.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "commands/defrem.h"
#include "commands/tablecmds.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/acl.h"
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

void
kluster_adopt_partition(Oid parent, Oid partition)
{
	Relation table = table_open(parent, NoLock);
	bool has_row_security = table->rd_rel->relrowsecurity;

	table_close(table, NoLock);
	/* Without policies. Otherwise a grant on all tables of the schema would get around those of the table. */
	if (has_row_security)
		kluster_set_row_security(partition, AT_EnableRowSecurity);
	CommandCounterIncrement();
	remove_grants(partition);
	ATExecChangeOwner(partition, kluster_owner_of(parent), true, AccessExclusiveLock);
	CommandCounterIncrement();
}
