/*
 * ddl_lock.c: LOCK TABLE of sharded tables.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "rewrite/rewriteHandler.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "base/ddl_settings.h"
#include "cluster/locks/table_locks.h"
#include "cluster/members/members.h"
#include "definitions/log/ddl_store.h"
#include "definitions/statements/ddl_lock.h"
#include "table/part.h"
#include "table/table_shape.h"
#include "topology/closure.h"
#include "topology/topology.h"

typedef struct Locking
{
	LOCKMODE mode;
	bool nowait;
	Oid user;	 /* whose privileges count */
	List *views; /* around the table */
} Locking;

/* During an update of the cluster. */
static void
check_mode(LOCKMODE mode)
{
	if (mode < ShareUpdateExclusiveLock || kluster_topology()->comp_count <= 1 ||
		(kluster_has_members() && !kluster_store_has_earlier_nodes()))
		return;
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("LOCK TABLE in this mode is not supported until the whole cluster is updated"),
					errdetail("Sessions of other compute nodes would not wait for this lock."),
					errhint("Update the manager, and restart all compute nodes.")));
}

static void
check_allowed(Oid relid, const Locking *locking)
{
	AclResult result = pg_class_aclcheck(relid, locking->user, kluster_lock_privileges(locking->mode));

	if (result != ACLCHECK_OK)
		aclcheck_error(result, get_rel_relkind(relid) == RELKIND_VIEW ? OBJECT_VIEW : OBJECT_TABLE,
					   get_rel_name(relid));
}

static void
lock_one(Oid relid, const Locking *locking)
{
	if (!locking->nowait)
		LockRelationOid(relid, locking->mode);
	else if (!ConditionalLockRelationOid(relid, locking->mode))
		ereport(ERROR, (errcode(ERRCODE_LOCK_NOT_AVAILABLE),
						errmsg("could not obtain lock on relation \"%s\"", get_rel_name(relid))));
}

static void
lock_in_cluster(const List *tables, const Locking *locking)
{
	List *locks = NIL;
	const ListCell *cell;

	if (locking->mode >= ShareUpdateExclusiveLock && !kluster_local_ddl)
		foreach(cell, tables)
			locks = lappend(locks, kluster_relation_lock(lfirst_oid(cell), locking->mode));
	(void) kluster_take_locks(locks, locking->nowait);
}

/*
 * `inherits`: also those that inherit from the table. `name`: NULL for a table of a view. After a wait, the table may have other
 * children and privileges, or the name may belong to another one.
 */
static void
lock_table(Oid relid, const RangeVar *name, bool inherits, const Locking *locking)
{
	List *locked = NIL;
	ListCell *cell;

	while (get_rel_name(relid) != NULL)
	{
		List *tables = inherits ? find_all_inheritors(relid, NoLock, NULL) : list_make1_oid(relid);

		check_allowed(relid, locking);
		if (equal(tables, locked))
			return;
		lock_in_cluster(tables, locking);
		if (name != NULL && RangeVarGetRelid(name, NoLock, true) != relid)
			return;
		foreach(cell, tables)
			lock_one(lfirst_oid(cell), locking);
		locked = tables;
	}
}

static void lock_view(Oid relid, const Locking *around);

static bool
lock_tables_in(Node *node, void *locking)
{
	ListCell *cell;

	if (node == NULL)
		return false;
	if (!IsA(node, Query))
		return expression_tree_walker(node, lock_tables_in, locking);
	foreach(cell, castNode(Query, node)->rtable)
	{
		RangeTblEntry *entry = lfirst_node(RangeTblEntry, cell);

		if (entry->rtekind != RTE_RELATION)
			continue;
		if (entry->relkind == RELKIND_VIEW)
			lock_view(entry->relid, locking);
		else if (entry->relkind == RELKIND_FOREIGN_TABLE && kluster_is_sharded(entry->relid))
			lock_table(entry->relid, NULL, entry->inh, locking);
		else if (kluster_is_distributed(entry->relid))
			lock_table(entry->relid, NULL, true, locking);
	}
	return query_tree_walker(castNode(Query, node), lock_tables_in, locking, QTW_IGNORE_JOINALIASES);
}

/* PostgreSQL has locked the view itself, and its ordinary tables. */
static void
lock_view(Oid relid, const Locking *around)
{
	Locking locking = *around;
	Relation view;

	if (list_member_oid(around->views, relid))
		return;
	/* First, because nobody else may keep others waiting for the tables below. */
	check_allowed(relid, around);
	locking.views = lappend_oid(list_copy(around->views), relid);
	lock_one(relid, &(Locking){.mode = AccessShareLock, .nowait = around->nowait});
	view = table_open(relid, NoLock);
	locking.user = RelationHasSecurityInvoker(view) ? GetUserId() : view->rd_rel->relowner;
	(void) lock_tables_in((Node *) get_view_query(view), &locking);
	table_close(view, NoLock);
}

/* The name may belong to another table after the wait. Returns false if it is not that of a table on shards. */
static bool
lock_by_name(const RangeVar *name, const Locking *locking)
{
	Oid locked = InvalidOid;

	for (Oid relid; (relid = RangeVarGetRelid(name, NoLock, true)) != locked; locked = relid)
	{
		if (!OidIsValid(relid) ||
			!(kluster_is_sharded(relid) || get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE))
			return false;
		lock_table(relid, name, name->inh, locking);
	}
	return OidIsValid(locked);
}

LockStmt *
kluster_lock_tables(LockStmt *statement, bool is_top_level)
{
	Locking locking = {.mode = statement->mode, .nowait = statement->nowait, .user = GetUserId()};
	LockStmt *rest = copyObject(statement);
	ListCell *cell;

	RequireTransactionBlock(is_top_level, "LOCK TABLE");
	/* As on a standby of PostgreSQL. Nobody could take the locks of a dead compute node away, because that writes to the shards. */
	if (statement->mode > RowExclusiveLock && kluster_is_closed() && !kluster_local_ddl)
		kluster_require_open("LOCK TABLE in this mode");
	check_mode(statement->mode);
	rest->relations = NIL;
	foreach(cell, statement->relations)
	{
		RangeVar *name = lfirst_node(RangeVar, cell);
		Oid relid;

		if (lock_by_name(name, &locking))
			continue;
		rest->relations = lappend(rest->relations, name);
		relid = RangeVarGetRelid(name, NoLock, true);
		if (OidIsValid(relid) && get_rel_relkind(relid) == RELKIND_VIEW)
			lock_view(relid, &locking);
	}
	return rest->relations == NIL ? NULL : rest;
}
