/*
 * catalog_readers.c: functions in SQL that read the catalogs of large objects (see catalog_readers.h).
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_largeobject.h"
#include "catalog/pg_largeobject_metadata.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "large_objects/catalog_readers.h"
#include "large_objects/object_tables.h"

/* Of this session. */
static List *readers = NIL;

bool
kluster_is_object_catalog(Oid relid)
{
	return relid == LargeObjectRelationId || relid == LargeObjectMetadataRelationId;
}

/* NULL unless a function of a user gives the rows. */
static FuncExpr *
call_of(const RangeTblEntry *entry)
{
	FuncExpr *call;

	if (entry->rtekind != RTE_FUNCTION)
		return NULL;
	call = (FuncExpr *) linitial_node(RangeTblFunction, entry->functions)->funcexpr;
	return IsA(call, FuncExpr) && call->funcretset && call->funcid >= FirstNormalObjectId ? call : NULL;
}

/* NULL if the planner would not inline it. */
static Query *
inlined(RangeTblEntry *original)
{
	RangeTblEntry *entry = copyObject(original);
	FuncExpr *call = call_of(entry);
	HeapTuple function = SearchSysCacheCopy1(PROCOID, ObjectIdGetDatum(call->funcid));
	PlannerInfo *root = makeNode(PlannerInfo);

	if (!HeapTupleIsValid(function))
		return NULL;
	root->glob = makeNode(PlannerGlobal);
	call->args = expand_function_arguments(call->args, false, call->funcresulttype, function);
	return inline_set_returning_function(root, entry);
}

/* `seen`: points to the list of the examined functions, which may call themselves. */
static bool
reads_catalog(Node *node, void *seen)
{
	RangeTblEntry *entry = (RangeTblEntry *) node;
	List **functions = seen;

	if (node == NULL)
		return false;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, reads_catalog, seen, QTW_EXAMINE_RTES_BEFORE);
	if (!IsA(node, RangeTblEntry))
		return expression_tree_walker(node, reads_catalog, seen);
	if (call_of(entry) == NULL || list_member_oid(*functions, call_of(entry)->funcid))
		return kluster_is_object_catalog(entry->relid);
	*functions = lappend_oid(*functions, call_of(entry)->funcid);
	return reads_catalog((Node *) inlined(entry), seen);
}

void
kluster_examine_function(RangeTblEntry *entry)
{
	List *seen = NIL;
	MemoryContext caller;

	if (call_of(entry) == NULL || !kluster_has_object_tables() || !reads_catalog((Node *) entry, &seen))
		return;
	caller = MemoryContextSwitchTo(TopMemoryContext);
	readers = list_append_unique_oid(readers, call_of(entry)->funcid);
	MemoryContextSwitchTo(caller);
}

bool
kluster_reads_object_catalog(Oid function)
{
	return list_member_oid(readers, function);
}
