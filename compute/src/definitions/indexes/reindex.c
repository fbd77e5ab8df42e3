/*
 * reindex.c: REINDEX of sharded tables.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_ts_config.h"
#include "catalog/pg_ts_dict.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "parser/parse_node.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "base/compat.h"
#include "base/relation_facts.h"
#include "cluster/locks/table_locks.h"
#include "constraints/deferred_key.h"
#include "definitions/indexes/index_check.h"
#include "definitions/keys/ddl_exclusion.h"
#include "definitions/keys/index_choice.h"
#include "definitions/indexes/reindex.h"
#include "definitions/indexes/stamp_upgrade.h"
#include "definitions/keys/ddl_foreign_key_place.h"
#include "definitions/keys/ddl_index.h"
#include "definitions/keys/ddl_overflow.h"
#include "definitions/keys/ddl_unique.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/rewrite/rewrite.h"
#include "definitions/rewrite/rewrite_online.h"
#include "definitions/tables/ddl_rows.h"
#include "definitions/tables/ddl_track.h"
#include "index/codec/encoder.h"
#include "index/index_column.h"
#include "table/global_key.h"
#include "table/table_shape.h"
#include "topology/closure.h"

/* The managed tables with the rows. The caller has locked `relid`. */
static List *
tables_of(Oid relid, LOCKMODE mode)
{
	List *tables = get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE
					   ? find_all_inheritors(relid, mode, NULL)
					   : list_make1_oid(relid);
	ListCell *cell;

	foreach(cell, tables)
		if (!kluster_is_managed(lfirst_oid(cell)))
			tables = foreach_delete_current(tables, cell);
	return tables;
}

bool
kluster_needs_renewal(Relation table, Relation index)
{
	return kluster_outdated_column(index) != NULL || kluster_gains_by_renewal(index);
}

static bool
is_replaceable(Oid class, Oid object)
{
	if (object < FirstNormalObjectId)
		return false;
	if (class == OperatorRelationId)
		return is_replaceable(ProcedureRelationId, get_opcode(object));
	if (class == ProcedureRelationId)
		return *kluster_name_in_c(object) == '\0';
	return class == TSConfigRelationId || class == TSDictionaryRelationId;
}

static bool
is_exclusion(Oid id)
{
	Relation index = index_open(id, AccessShareLock);
	bool excludes = index->rd_index->indisexclusion;

	index_close(index, AccessShareLock);
	return excludes;
}

/* Can DDL have changed what the index contains for a row? Then a rollback needs the former columns, and all sessions must learn of it. */
static bool
has_replaceable_parts(Oid index)
{
	Relation catalog;
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple tuple;
	bool found = false;

	if (!kluster_has_index_columns(index) && !is_exclusion(index) &&
		get_rel_relkind(IndexGetRelation(index, false)) != RELKIND_MATVIEW)
		return false;
	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(index));
	catalog = table_open(DependRelationId, AccessShareLock);
	scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, lengthof(keys), keys);
	while (!found && HeapTupleIsValid(tuple = systable_getnext(scan)))
		found = is_replaceable(((Form_pg_depend) GETSTRUCT(tuple))->refclassid,
							   ((Form_pg_depend) GETSTRUCT(tuple))->refobjid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

static bool
has_index(Oid relid, bool (*is_wanted)(Oid index))
{
	Relation table = try_table_open(relid, AccessShareLock);
	bool found = false;
	ListCell *cell;

	if (table == NULL)
		return false;
	foreach(cell, RelationGetIndexList(table))
		found = found || is_wanted(lfirst_oid(cell));
	table_close(table, AccessShareLock);
	return found;
}

static bool
is_view(Oid relid)
{
	return get_rel_relkind(relid) == RELKIND_MATVIEW;
}

static Oid
named_table(const ReindexStmt *statement)
{
	Oid relid =
		statement->relation == NULL ? InvalidOid : RangeVarGetRelid(statement->relation, NoLock, true);

	return OidIsValid(relid) && statement->kind == REINDEX_OBJECT_INDEX ? IndexGetRelation(relid, true)
																		: relid;
}

static bool
is_own_view(Oid relid)
{
	return is_view(relid) && object_ownercheck(RelationRelationId, relid, GetUserId());
}

Oid
kluster_reindexed_table(const Node *statement)
{
	Oid relid = IsA(statement, ReindexStmt) ? named_table((const ReindexStmt *) statement) : InvalidOid;

	if (!OidIsValid(relid) || kluster_has_own_indexes(relid))
		return relid;
	/* CONCURRENTLY needs several transactions, and an entry of the log has one. */
	return is_own_view(relid) && !kluster_reindexes_concurrently(statement) &&
				   has_index(relid, has_replaceable_parts)
			   ? relid
			   : InvalidOid;
}

static bool
is_meant(Oid index, const ReindexStmt *statement)
{
	Oid named;

	if (statement->kind != REINDEX_OBJECT_INDEX)
		return true;
	named = RangeVarGetRelid(statement->relation, NoLock, false);
	return index == named || list_member_oid(get_partition_ancestors(index), named);
}

/* Without a statement: those that rule out a repair of the table. */
static List *
indexes_to_renew(Oid relid, const ReindexStmt *statement)
{
	Relation table = table_open(relid, NoLock);
	List *indexes = RelationGetIndexList(table);
	ListCell *cell;

	foreach(cell, indexes)
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);
		Oid id = lfirst_oid(cell);
		bool is_wanted = kluster_needs_renewal(table, index);

		if (statement == NULL)
			is_wanted |= has_replaceable_parts(id);
		else
			is_wanted |=
				kluster_is_earlier_index(id) ||
				(is_meant(id, statement) && (kluster_has_index_columns(id) || has_replaceable_parts(id)));
		index_close(index, AccessShareLock);
		if (!is_wanted)
			indexes = foreach_delete_current(indexes, cell);
	}
	table_close(table, NoLock);
	return indexes;
}

static bool
has_to_renew(Oid relid, Node *statement)
{
	return indexes_to_renew(relid, NULL) != NIL ||
		   kluster_lacks_overflows(relid, kluster_reindexes_concurrently(statement));
}

static bool
cannot_be_compared(Oid id)
{
	Relation index = index_open(id, AccessShareLock);
	bool cannot = index->rd_index->indisexclusion || kluster_outdated_column(index) != NULL ||
				  kluster_gains_by_renewal(index);

	index_close(index, AccessShareLock);
	return cannot;
}

/* A renewal would run deferred checks early, so it is left out if it would change nothing. Takes the lock of PostgreSQL's REINDEX. */
static bool
spares_pending_checks(Oid relid, Node *statement)
{
	if (!kluster_may_have_put_off() || has_index(relid, cannot_be_compared) ||
		kluster_lacks_overflows(relid, kluster_reindexes_concurrently(statement)))
		return false;
	(void) kluster_take_locks(list_make1(kluster_relation_lock(relid, ShareLock)), false);
	return kluster_has_right_entries(relid);
}

/* Usually keeps no lock, because the statement would risk a deadlock when it takes a stronger one. */
bool
kluster_renews_indexes(Oid relid, const ReindexStmt *statement)
{
	bool renews = false;
	ListCell *cell;

	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER,
					   statement->kind == REINDEX_OBJECT_INDEX ? OBJECT_INDEX : OBJECT_TABLE,
					   statement->relation->relname);
	foreach(cell, tables_of(relid, NoLock))
	{
		LockRelationOid(lfirst_oid(cell), AccessShareLock);
		renews = renews || (kluster_is_managed(lfirst_oid(cell)) &&
							has_to_renew(lfirst_oid(cell), (Node *) statement) &&
							!spares_pending_checks(lfirst_oid(cell), (Node *) statement));
		UnlockRelationOid(lfirst_oid(cell), AccessShareLock);
	}
	return is_view(relid) || (renews && kluster_may_add_columns());
}

/* Also the earlier and outdated indexes that the statement does not name: the rows are written anyway. */
static void
renew_table(Oid relid, const ReindexStmt *statement)
{
	ListCell *cell;

	kluster_track_change(relid);
	foreach(cell, indexes_to_renew(relid, statement))
	{
		kluster_choose_index_columns(lfirst_oid(cell));
		if (has_replaceable_parts(lfirst_oid(cell)) && is_exclusion(lfirst_oid(cell)) &&
			!OidIsValid(kluster_global_index(lfirst_oid(cell))))
			kluster_check_exclusion(relid, lfirst_oid(cell), ShareLock);
	}
}

/* Those whose functions may have changed; a renewal can include more than the statement names. The caller has locked the tables. */
static List *
global_keys_to_check(Oid relid)
{
	List *keys = NIL;
	ListCell *table;
	ListCell *cell;

	foreach(table, kluster_replaying() ? NIL : tables_of(relid, NoLock))
		foreach(cell, indexes_to_renew(lfirst_oid(table), NULL))
			if (has_replaceable_parts(lfirst_oid(cell)) && OidIsValid(kluster_global_index(lfirst_oid(cell))))
				keys = list_append_unique_oid(keys, kluster_global_index(lfirst_oid(cell)));
	return keys;
}

void
kluster_finish_concurrent_renewal(Oid relid)
{
	MemoryContext caller = MemoryContextSwitchTo(PortalContext);
	List *keys = global_keys_to_check(relid);
	ListCell *cell;

	MemoryContextSwitchTo(caller);
	foreach(cell, keys)
		if (!get_index_isvalid(lfirst_oid(cell)))
			keys = foreach_delete_current(keys, cell);
	if (keys == NIL)
		return;
	if (ActiveSnapshotSet())
		PopActiveSnapshot();
	CommitTransactionCommand();
	StartTransactionCommand();
	/* Reads at a higher default level can take locks. */
	SetConfigOption("transaction_isolation", "read committed", PGC_USERSET, PGC_S_SESSION);
	PushActiveSnapshot(GetTransactionSnapshot());
	foreach(cell, keys)
		kluster_check_key_now(lfirst_oid(cell), AccessShareLock);
	PopActiveSnapshot();
}

/* The entry says which indexes are renewed, because this server may have another version of a collation. */
static void
follow_renewal(Oid relid)
{
	Relation table = table_open(relid, NoLock);
	ListCell *cell;

	foreach(cell, RelationGetIndexList(table))
		kluster_choose_index_columns(lfirst_oid(cell));
	table_close(table, NoLock);
}

void
kluster_renew_indexes(Oid relid, Node *statement)
{
	List *known = NIL;
	ListCell *cell;

	if (is_view(relid))
	{
		ExecReindex(make_parsestate(NULL), castNode(ReindexStmt, statement), false);
		return;
	}
	if (kluster_is_online())
		kluster_forget_decisions();
	LockRelationOid(relid, AccessExclusiveLock);
	foreach(cell, tables_of(relid, AccessExclusiveLock))
	{
		if (kluster_replaying())
			follow_renewal(lfirst_oid(cell));
		else if (has_to_renew(lfirst_oid(cell), statement))
		{
			known = lappend(known, linitial(kluster_known_of_rows(lfirst_oid(cell))));
			renew_table(lfirst_oid(cell), castNode(ReindexStmt, statement));
			kluster_upgrade_overflows(lfirst_oid(cell), kluster_reindexes_concurrently(statement));
		}
		kluster_review_keys(lfirst_oid(cell));
	}
	if (!kluster_reindexes_concurrently(statement))
		foreach(cell, global_keys_to_check(relid))
			kluster_recheck_global_key(lfirst_oid(cell));
	if (!kluster_replaying())
		kluster_rewrite_tables(known);
}

void
kluster_repair_indexes(Oid relid)
{
	ListCell *table;
	ListCell *cell;

	kluster_require_open("REINDEX");
	LockRelationOid(relid, RowExclusiveLock);
	foreach(table, tables_of(relid, RowExclusiveLock))
		foreach(cell, kluster_check_index_columns(lfirst_oid(table), true, false))
		{
			const KlusterIndexFinding *finding = lfirst(cell);

			if (finding->duplicates > 0)
				ereport(ERROR, (errcode(ERRCODE_UNIQUE_VIOLATION),
								errmsg("could not create unique index \"%s\"", get_rel_name(finding->index)),
								errdetail("A program has stored duplicates directly on the shard."),
								errhint("Delete or change them, and repeat the statement.")));
		}
}

/* Each by a statement of its own, which goes into the log. As in PostgreSQL, CONCURRENTLY skips invalid indexes. */
void
kluster_complete_global_keys(Oid relid, const ReindexStmt *statement)
{
	Relation table;
	List *indexes;
	ListCell *cell;

	if (statement->kind != REINDEX_OBJECT_TABLE || get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE ||
		kluster_reindexes_concurrently((const Node *) statement) || kluster_asks_for_stamps(statement))
		return;
	table = table_open(relid, AccessShareLock);
	indexes = RelationGetIndexList(table);
	table_close(table, NoLock);
	foreach(cell, indexes)
	{
		if (!kluster_awaits_check(lfirst_oid(cell)))
			continue;
		SPI_connect();
		(void) SPI_execute(psprintf("REINDEX INDEX %s", kluster_quoted_name(lfirst_oid(cell))), false, 0);
		SPI_finish();
	}
}

/* By a statement of its own, which goes into the log. Returns false if the table needs none. */
static bool
renew_replaceable(Oid relid)
{
	Oid user;
	Oid owner;
	int context;

	if (!has_index(relid, has_replaceable_parts))
		return false;
	GetUserIdAndSecContext(&user, &context);
	owner = object_ownercheck(RelationRelationId, relid, user) ? user : kluster_owner_of(relid);
	/* PostgreSQL allows maintenance also where that statement would be refused. */
	if (XactReadOnly || !DatumGetBool(DirectFunctionCall3(has_schema_privilege_id_id, ObjectIdGetDatum(owner),
														  ObjectIdGetDatum(get_rel_namespace(relid)),
														  CStringGetTextDatum("usage"))))
	{
		kluster_repair_indexes(relid);
		return true;
	}
	if (owner != user)
		SetUserIdAndSecContext(owner, context | SECURITY_LOCAL_USERID_CHANGE);
	SPI_connect();
	(void) SPI_execute(psprintf("REINDEX TABLE %s", kluster_quoted_name(relid)), false, 0);
	SPI_finish();
	SetUserIdAndSecContext(user, context);
	return true;
}

/* Sharded tables and materialized views. `schema`: InvalidOid for all. */
static List *
all_tables(Oid schema)
{
	List *tables = OidIsValid(schema) ? kluster_sharded_tables_of(schema) : kluster_foreign_tables();
	Relation catalog = table_open(RelationRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	HeapTuple tuple;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_class form = (Form_pg_class) GETSTRUCT(tuple);

		if (form->relkind == RELKIND_MATVIEW && (!OidIsValid(schema) || form->relnamespace == schema))
			tables = lappend_oid(tables, form->oid);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return tables;
}

/* A repair holds one lock at a time, because there may be more tables than locks. */
void
kluster_repair_many_indexes(const ReindexStmt *statement, bool outermost)
{
	List *tables = NIL;
	ListCell *cell;

	/* PostgreSQL refuses the statement there, and for others than the owner. */
	if (IsInTransactionBlock(outermost))
		return;
	if (statement->kind == REINDEX_OBJECT_SCHEMA &&
		object_ownercheck(NamespaceRelationId, get_namespace_oid(statement->name, false), GetUserId()))
		tables = all_tables(get_namespace_oid(statement->name, false));
	if (statement->kind == REINDEX_OBJECT_DATABASE &&
		has_privs_of_role(GetUserId(), ROLE_PG_DATABASE_OWNER) &&
		(statement->name == NULL || get_database_oid(statement->name, true) == MyDatabaseId))
		tables = all_tables(InvalidOid);
	if (is_own_view(named_table(statement)))
		tables = list_make1_oid(named_table(statement));
	foreach(cell, tables)
	{
		if (is_view(lfirst_oid(cell)))
			(void) renew_replaceable(lfirst_oid(cell));
		if (!kluster_is_managed(lfirst_oid(cell)) ||
			(!kluster_reindexes_concurrently((const Node *) statement) &&
			 renew_replaceable(lfirst_oid(cell))))
			continue;
		kluster_repair_indexes(lfirst_oid(cell));
		UnlockRelationOid(lfirst_oid(cell), RowExclusiveLock);
	}
}

static List *
named_tables(const RangeVar *name)
{
	Oid relid = RangeVarGetRelid(name, NoLock, true);

	if (is_view(relid))
		return list_make1_oid(relid);
	return OidIsValid(relid) ? tables_of(relid, NoLock) : NIL;
}

static List *
vacuumed_fully(const VacuumStmt *vacuum)
{
	bool is_full = false;
	List *tables = NIL;
	ListCell *cell;

	foreach(cell, vacuum->options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, "full") == 0)
			is_full = defGetBoolean(lfirst(cell));
	foreach(cell, is_full ? vacuum->rels : NIL)
		tables = list_concat(tables, named_tables(lfirst_node(VacuumRelation, cell)->relation));
	return is_full && vacuum->rels == NIL ? all_tables(InvalidOid) : tables;
}

void
kluster_rebuild_with_rows(const Node *statement)
{
	const ClusterStmt *cluster = IsA(statement, ClusterStmt) ? (const ClusterStmt *) statement : NULL;
	bool only_marked = cluster != NULL && cluster->relation == NULL;
	List *tables = cluster == NULL ? vacuumed_fully((const VacuumStmt *) statement)
				   : only_marked   ? all_tables(InvalidOid)
								   : named_tables(cluster->relation);
	bool may_do_all = cluster == NULL && has_privs_of_role(GetUserId(), ROLE_PG_DATABASE_OWNER);
	ListCell *cell;

	foreach(cell, kluster_replaying() ? NIL : tables)
		if ((kluster_is_managed(lfirst_oid(cell)) || is_view(lfirst_oid(cell))) &&
			(may_do_all || object_ownercheck(RelationRelationId, lfirst_oid(cell), GetUserId())) &&
			(!only_marked || has_index(lfirst_oid(cell), get_index_isclustered)))
			(void) renew_replaceable(lfirst_oid(cell));
}
