/*
 * row_security.c: row level security of sharded tables.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "parser/parsetree.h"
#include "rewrite/rewriteHandler.h"
#include "rewrite/rowsecurity.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rls.h"
#include "utils/syscache.h"

#include "base/catalog_cache.h"
#include "base/compat.h"
#include "read/row_security.h"
#include "table/dump.h"

typedef struct Securing
{
	List *active; /* OIDs of tables whose policies are being applied */
	bool applies; /* The plan is only valid for this role. */
} Securing;

static bool secure_node(Node *node, void *securing);

/* Expands the views in the subqueries of a policy, and applies the policies of PostgreSQL's own tables there. */
static bool
rewrite_subquery(Node *node, void *context)
{
	if (node == NULL || IsA(node, Query))
		return false;
	if (IsA(node, SubLink))
	{
		SubLink *link = castNode(SubLink, node);

		AcquireRewriteLocks(castNode(Query, link->subselect), true, false);
		link->subselect = linitial(QueryRewrite(castNode(Query, link->subselect)));
	}
	return expression_tree_walker(node, rewrite_subquery, context);
}

static void
secure_subqueries(Oid relid, List *conditions, List *checks, Securing *securing)
{
	if (list_member_oid(securing->active, relid))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
				 errmsg("infinite recursion detected in policy for relation \"%s\"", get_rel_name(relid))));
	securing->active = lappend_oid(securing->active, relid);
	(void) rewrite_subquery((Node *) conditions, NULL);
	(void) rewrite_subquery((Node *) checks, NULL);
	(void) secure_node((Node *) conditions, securing);
	(void) secure_node((Node *) checks, securing);
	securing->active = list_delete_last(securing->active);
}

static void
secure_table(Query *query, int number, Securing *securing)
{
	RangeTblEntry *entry = rt_fetch(number, query->rtable);
	List *conditions;
	List *checks;
	bool applies;
	bool has_subqueries;

	if (entry->rtekind != RTE_RELATION || entry->relkind != RELKIND_FOREIGN_TABLE)
		return;
	entry->relkind = RELKIND_RELATION;
	get_row_security_policies(query, entry, number, &conditions, &checks, &applies, &has_subqueries);
	entry->relkind = RELKIND_FOREIGN_TABLE;
	if (has_subqueries)
		secure_subqueries(entry->relid, conditions, checks, securing);
	/* The order of PostgreSQL: policies come before the conditions of views that are security barriers. */
	entry->securityQuals = list_concat(conditions, entry->securityQuals);
	query->withCheckOptions = list_concat(checks, query->withCheckOptions);
	query->hasRowSecurity = query->hasRowSecurity || applies;
	query->hasSubLinks = query->hasSubLinks || has_subqueries;
	securing->applies = securing->applies || applies;
}

/* Not if the MERGE reaches a sharded table through a view. */
static bool
has_policies_of_rewriter(const Query *query)
{
	return query->commandType == CMD_MERGE &&
		   rt_fetch(query->resultRelation, query->rtable)->relkind != RELKIND_FOREIGN_TABLE;
}

/* The rewriter has added the policies of the target (write/merge/merge_target.h), but cannot tell that they lead back to it. */
static void
secure_parts_of_merge(Query *merge, Securing *securing)
{
	RangeTblEntry *target = rt_fetch(merge->resultRelation, merge->rtable);
	List *policies = list_make2(target->securityQuals, merge->withCheckOptions);

	target->securityQuals = merge->withCheckOptions = NIL;
	(void) query_tree_walker(merge, secure_node, securing, 0);
	securing->active = lappend_oid(securing->active, target->relid);
	(void) secure_node((Node *) policies, securing);
	securing->active = list_delete_last(securing->active);
	target->securityQuals = linitial(policies);
	merge->withCheckOptions = lsecond(policies);
}

static bool
secure_node(Node *node, void *securing)
{
	if (node == NULL)
		return false;
	if (!IsA(node, Query))
		return expression_tree_walker(node, secure_node, securing);
	/* First what is there already, because the subqueries of policies are secured when they are added. */
	if (has_policies_of_rewriter(castNode(Query, node)))
		secure_parts_of_merge(castNode(Query, node), securing);
	else
		(void) query_tree_walker(castNode(Query, node), secure_node, securing, 0);
	for (int i = 1; i <= list_length(castNode(Query, node)->rtable); i++)
		secure_table(castNode(Query, node), i, securing);
	return false;
}

/* Are there tables on shards with row level security? Unknown after any table has changed. */
static enum
{
	SECURED_UNKNOWN,
	SECURED_NONE,
	SECURED_SOME
} secured = SECURED_UNKNOWN;

static void
forget_secured(Datum argument, Oid relid)
{
	secured = SECURED_UNKNOWN;
}

/* Also without any policy: such a table shows no rows. */
static bool
has_secured_tables(void)
{
	Relation catalog;
	ScanKeyData keys[2];
	SysScanDesc scan;
	bool found;

	if (secured != SECURED_UNKNOWN)
		return secured == SECURED_SOME;
	ScanKeyInit(&keys[0], Anum_pg_class_relkind, BTEqualStrategyNumber, F_CHAREQ,
				CharGetDatum(RELKIND_FOREIGN_TABLE));
	ScanKeyInit(&keys[1], Anum_pg_class_relrowsecurity, BTEqualStrategyNumber, F_BOOLEQ, BoolGetDatum(true));
	catalog = table_open(RelationRelationId, AccessShareLock);
	scan = systable_beginscan(catalog, InvalidOid, false, NULL, 2, keys);
	found = HeapTupleIsValid(systable_getnext(scan));
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	secured = found ? SECURED_SOME : SECURED_NONE;
	return found;
}

static bool
returns_query(Oid function)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	Form_pg_proc form;
	bool answer;

	if (!HeapTupleIsValid(tuple))
		return false;
	form = (Form_pg_proc) GETSTRUCT(tuple);
	answer = form->prolang == SQLlanguageId && form->proretset;
	ReleaseSysCache(tuple);
	return answer;
}

bool
kluster_must_stay_a_call(Oid function)
{
	return IsTransactionState() && returns_query(function) && has_secured_tables();
}

/* pg_dump looks for policies only on tables that it dumps as ordinary ones. */
static void
warn_dump(void)
{
	static bool has_warned = false;

	if (has_warned || !kluster_dumps_foreign_tables() || !has_secured_tables())
		return;
	has_warned = true;
	ereport(
		WARNING,
		(errmsg("pg_dump leaves out the row level security of tables on shards"),
		 errhint(
			 "After the restore, repeat the statements CREATE POLICY and ALTER TABLE ... ENABLE ROW LEVEL "
			 "SECURITY.")));
}

bool
kluster_apply_policies(Query *query)
{
	Securing securing = {.active = NIL};

	warn_dump();
	(void) secure_node((Node *) query, &securing);
	return securing.applies;
}

void
kluster_check_row_security(const PlannedStmt *planned)
{
	ListCell *cell;
	Oid role;

	foreach(cell, !row_security && planned->dependsOnRole ? planned->rtable : NIL)
	{
		RangeTblEntry *entry = lfirst(cell);

		if (entry->rtekind == RTE_RELATION && entry->relkind == RELKIND_FOREIGN_TABLE &&
			kluster_is_checked_as(planned, entry, &role))
			(void) check_enable_rls(entry->relid, role, false);
	}
}

void
kluster_row_security_init(void)
{
	kluster_watch_relations(forget_secured);
}
