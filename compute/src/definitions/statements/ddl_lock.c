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

#include "definitions/statements/ddl_lock.h"
#include "table/table_shape.h"
#include "topology/topology.h"

typedef struct Locking
{
	LOCKMODE mode;
	bool nowait;
	Oid user;	 /* whose privileges count */
	List *views; /* around the table */
} Locking;

static void
check_mode(Oid relid, LOCKMODE mode)
{
	if (mode < ShareUpdateExclusiveLock || kluster_topology()->comp_count <= 1)
		return;
	ereport(
		ERROR,
		(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
		 errmsg(
			 "LOCK TABLE is not supported for sharded table \"%s\" in a cluster with several compute nodes",
			 get_rel_name(relid)),
		 errdetail("Sessions of other compute nodes would not wait for this lock."),
		 errhint("Lock rows with SELECT ... FOR UPDATE, or use the isolation level SERIALIZABLE.")));
}

static void
check_allowed(Oid relid, const Locking *locking)
{
	AclMode rights = ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE;
	AclResult result;

	if (locking->mode == AccessShareLock)
		rights = ACL_SELECT;
	else if (locking->mode == RowExclusiveLock)
		rights |= ACL_INSERT;
	result = pg_class_aclcheck(relid, locking->user, rights);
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

/* `inherits`: also those that inherit from the table. */
static void
lock_table(Oid relid, bool inherits, const Locking *locking)
{
	ListCell *cell;

	check_allowed(relid, locking);
	lock_one(relid, locking);
	foreach(cell, inherits ? find_all_inheritors(relid, NoLock, NULL) : NIL)
		if (lfirst_oid(cell) != relid)
			lock_one(lfirst_oid(cell), locking);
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
		{
			check_mode(entry->relid, ((Locking *) locking)->mode);
			lock_table(entry->relid, entry->inh, locking);
		}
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
	view = table_open(relid, AccessShareLock);
	locking.user = RelationHasSecurityInvoker(view) ? GetUserId() : view->rd_rel->relowner;
	(void) lock_tables_in((Node *) get_view_query(view), &locking);
	table_close(view, NoLock);
}

/* A partitioned table is locked by PostgreSQL, together with its partitions. */
static void
check_partitions(Oid relid, LOCKMODE mode)
{
	ListCell *cell;

	foreach(cell, find_all_inheritors(relid, NoLock, NULL))
		if (kluster_is_sharded(lfirst_oid(cell)))
			check_mode(lfirst_oid(cell), mode);
}

LockStmt *
kluster_lock_tables(LockStmt *statement, bool is_top_level)
{
	Locking locking = {.mode = statement->mode, .nowait = statement->nowait, .user = GetUserId()};
	LockStmt *rest = copyObject(statement);
	ListCell *cell;

	RequireTransactionBlock(is_top_level, "LOCK TABLE");
	rest->relations = NIL;
	foreach(cell, statement->relations)
	{
		RangeVar *name = lfirst_node(RangeVar, cell);
		Oid relid = RangeVarGetRelid(name, NoLock, true);

		if (OidIsValid(relid) && kluster_is_sharded(relid))
		{
			check_mode(relid, statement->mode);
			lock_table(relid, name->inh, &locking);
			continue;
		}
		rest->relations = lappend(rest->relations, name);
		if (OidIsValid(relid) && get_rel_relkind(relid) == RELKIND_VIEW)
			lock_view(relid, &locking);
		else if (OidIsValid(relid))
			check_partitions(relid, statement->mode);
	}
	return rest->relations == NIL ? NULL : rest;
}
