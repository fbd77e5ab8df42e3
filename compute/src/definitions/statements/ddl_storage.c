/*
 * ddl_storage.c: statements about PostgreSQL's own storage, for sharded tables.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_inherits.h"
#include "commands/cluster.h"
#include "commands/copy.h"
#include "commands/defrem.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "base/relation_facts.h"
#include "definitions/statements/ddl_call.h"
#include "definitions/statements/ddl_event.h"
#include "definitions/statements/ddl_storage.h"
#include "table/dump.h"
#include "table/part.h"
#include "table/table_shape.h"

static bool
has_option(List *options, const char *name)
{
	ListCell *cell;

	foreach(cell, options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, name) == 0)
			return true;
	return false;
}

/* Is it a sharded table, or a partitioned one with only sharded partitions? */
static bool
is_sharded(const RangeVar *name)
{
	Oid relid = name == NULL ? InvalidOid : RangeVarGetRelid(name, NoLock, true);
	ListCell *cell;

	if (!OidIsValid(relid))
		return false;
	foreach(cell, find_all_inheritors(relid, NoLock, NULL))
		if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_PARTITIONED_TABLE &&
			!kluster_is_sharded(lfirst_oid(cell)))
			return false;
	return true;
}

static bool
is_one_sharded(const RangeVar *name)
{
	Oid relid = name == NULL ? InvalidOid : RangeVarGetRelid(name, NoLock, true);

	return OidIsValid(relid) && kluster_is_sharded(relid);
}

/*
 * The table that pg_dump exports with this statement; NULL if it is another statement. pg_dump reads the rows of foreign
 * tables with a query, which would also return those of the tables that inherit from it.
 */
static RangeVar *
dumped_table(const CopyStmt *copy)
{
	SelectStmt *query = (SelectStmt *) copy->query;
	RangeVar *table;

	if (!kluster_is_dump() || query == NULL || !IsA(query, SelectStmt) ||
		list_length(query->fromClause) != 1 || !IsA(linitial(query->fromClause), RangeVar))
		return NULL;
	table = linitial_node(RangeVar, query->fromClause);
	return is_one_sharded(table) ? table : NULL;
}

/* A sharded or distributed table, or an index of one. */
static bool
is_in_shard(const RangeVar *name)
{
	Oid relid = name == NULL ? InvalidOid : RangeVarGetRelid(name, NoLock, true);

	if (OidIsValid(relid) && get_rel_relkind(relid) == RELKIND_PARTITIONED_INDEX)
		relid = kluster_table_of_index(relid);
	return OidIsValid(relid) && (kluster_is_sharded(relid) || kluster_is_distributed(relid));
}

static bool
clusters_view(Node *statement)
{
	return get_rel_relkind(kluster_named_relation(castNode(ClusterStmt, statement)->relation)) ==
		   RELKIND_MATVIEW;
}

bool
kluster_is_storage_statement(Node *statement)
{
	/* Without a table, PostgreSQL would try to rewrite all tables with a marked index, also the sharded ones. */
	if (IsA(statement, ClusterStmt))
		return castNode(ClusterStmt, statement)->relation == NULL ||
			   is_in_shard(castNode(ClusterStmt, statement)->relation) || clusters_view(statement);
	if (IsA(statement, CopyStmt) && !castNode(CopyStmt, statement)->is_from)
		return is_one_sharded(castNode(CopyStmt, statement)->relation) ||
			   kluster_is_distributed(kluster_named_relation(castNode(CopyStmt, statement)->relation)) ||
			   dumped_table(castNode(CopyStmt, statement)) != NULL;
	if (IsA(statement, CopyStmt))
		return has_option(castNode(CopyStmt, statement)->options, "freeze") &&
			   is_sharded(castNode(CopyStmt, statement)->relation);
	if (IsA(statement, VacuumStmt) && castNode(VacuumStmt, statement)->is_vacuumcmd)
	{
		ListCell *cell;

		foreach(cell, castNode(VacuumStmt, statement)->rels)
			if (is_sharded(lfirst_node(VacuumRelation, cell)->relation))
				return true;
	}
	return false;
}

static void
take_freeze(CopyStmt *copy)
{
	ListCell *cell;

	foreach(cell, copy->options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, "freeze") == 0)
			copy->options = foreach_delete_current(copy->options, cell);
}

/* The names of the columns that COPY writes, with its errors for `named`. */
static List *
copied_columns(Oid relid, List *named)
{
	Relation relation = table_open(relid, NoLock);
	List *names = NIL;
	ListCell *cell;

	foreach(cell, CopyGetAttnums(RelationGetDescr(relation), relation, named))
		names = lappend(names, makeString(get_attname(relid, (AttrNumber) lfirst_int(cell), false)));
	table_close(relation, NoLock);
	return names;
}

/*
 * Converts COPY table TO, which PostgreSQL supports only for its own tables, to COPY (SELECT ... FROM ONLY table)
 * TO.
 */
static void
copy_query(CopyStmt *copy)
{
	SelectStmt *query = makeNode(SelectStmt);
	Oid relid = RangeVarGetRelid(copy->relation, AccessShareLock, false);
	List *names = copied_columns(relid, copy->attlist);
	ListCell *cell;

	foreach(cell, names)
	{
		ResTarget *target = makeNode(ResTarget);
		ColumnRef *column = makeNode(ColumnRef);

		column->fields = list_make1(lfirst(cell));
		column->location = -1;
		target->val = (Node *) column;
		target->location = -1;
		query->targetList = lappend(query->targetList, target);
	}
	copy->relation->inh = kluster_is_distributed(relid);
	query->fromClause = list_make1(copy->relation);
	copy->query = (Node *) query;
	copy->relation = NULL;
	copy->attlist = NIL;
}

/*
 * VACUUM has nothing to do for sharded tables, but PostgreSQL must check the statement. So they get the OID of something else, which
 * it takes for a table that was dropped meanwhile.
 */
static void
adapt_vacuum(VacuumStmt *vacuum)
{
	ListCell *cell;

	foreach(cell, vacuum->rels)
		if (is_sharded(lfirst_node(VacuumRelation, cell)->relation))
			lfirst(cell) = makeVacuumRelation(NULL, VOIDOID, lfirst_node(VacuumRelation, cell)->va_cols);
}

static List *
managed_tables(void)
{
	Relation catalog = table_open(ForeignTableRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *tables = NIL;
	HeapTuple row;

	while ((row = systable_getnext(scan)) != NULL)
		if (kluster_is_managed(((Form_pg_foreign_table) GETSTRUCT(row))->ftrelid))
			tables =
				lappend(tables,
						makeVacuumRelation(NULL, ((Form_pg_foreign_table) GETSTRUCT(row))->ftrelid, NIL));
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return tables;
}

VacuumStmt *
kluster_remaining_analysis(const VacuumStmt *vacuum)
{
	VacuumStmt *analysis = makeNode(VacuumStmt);
	bool analyzes = !vacuum->is_vacuumcmd;
	ListCell *cell;

	foreach(cell, vacuum->options)
	{
		DefElem *option = lfirst_node(DefElem, cell);

		if (strcmp(option->defname, "analyze") == 0)
			analyzes = defGetBoolean(option);
		else if (strcmp(option->defname, "verbose") == 0 || strcmp(option->defname, "skip_locked") == 0)
			analysis->options = lappend(analysis->options, copyObject(option));
	}
	if (analyzes && vacuum->rels == NIL)
		analysis->rels = managed_tables();
	foreach(cell, analyzes && vacuum->is_vacuumcmd ? vacuum->rels : NIL)
		if (is_sharded(lfirst_node(VacuumRelation, cell)->relation))
			analysis->rels = lappend(analysis->rels, copyObject(lfirst_node(VacuumRelation, cell)));
	return analysis->rels != NIL ? analysis : NULL;
}

static void
check_owner(const RangeVar *name)
{
	Oid relid = RangeVarGetRelid(name, NoLock, false);

	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, get_relkind_objtype(get_rel_relkind(relid)), name->relname);
}

static Oid clustered_index;

/* As a statement, so that the other compute nodes get the mark too. */
static void
mark_clustered_index(void)
{
	SPI_connect();
	if (SPI_execute(psprintf("ALTER TABLE ONLY %s CLUSTER ON %s",
							 kluster_quoted_name(IndexGetRelation(clustered_index, false)),
							 quote_identifier(get_rel_name(clustered_index))),
					false, 0) != SPI_OK_UTILITY)
		elog(ERROR, "cannot mark index %u", clustered_index);
	SPI_finish();
}

/* The rows stay as they are. The index is marked, so that the next CLUSTER need not name it. */
static void
cluster_table(const ClusterStmt *cluster)
{
	Relation table;
	Oid found = InvalidOid;
	ListCell *cell;

	check_owner(cluster->relation);
	table = table_openrv(cluster->relation, AccessShareLock);
	foreach(cell, RelationGetIndexList(table))
		if (cluster->indexname == NULL ? get_index_isclustered(lfirst_oid(cell))
									   : strcmp(get_rel_name(lfirst_oid(cell)), cluster->indexname) == 0)
			found = lfirst_oid(cell);
	table_close(table, AccessShareLock);
	clustered_index = found;
	/* PostgreSQL allows CLUSTER in a read-only transaction, which cannot write to the DDL log. */
	if (OidIsValid(found) && !get_index_isclustered(found) && !XactReadOnly)
		kluster_without_events(mark_clustered_index);
	if (!OidIsValid(found))
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_OBJECT),
						cluster->indexname == NULL
							? errmsg("there is no previously clustered index for table \"%s\"",
									 cluster->relation->relname)
							: errmsg("index \"%s\" for table \"%s\" does not exist", cluster->indexname,
									 cluster->relation->relname)));
}

bool
kluster_adapt_storage_statement(Node *statement)
{
	if (IsA(statement, CopyStmt))
	{
		CopyStmt *copy = castNode(CopyStmt, statement);

		if (copy->is_from)
			take_freeze(copy);
		else if (copy->query != NULL)
			dumped_table(copy)->inh = false;
		else
			copy_query(copy);
		return true;
	}
	if (IsA(statement, ClusterStmt))
	{
		if (castNode(ClusterStmt, statement)->relation != NULL)
			cluster_table(castNode(ClusterStmt, statement));
		return clusters_view(statement);
	}
	adapt_vacuum(castNode(VacuumStmt, statement));
	return true;
}
