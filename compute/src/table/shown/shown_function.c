/*
 * shown_function.c: functions in SQL that read catalogs (see shown_function.h).
 */
#include "postgres.h"

#include "access/transam.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "table/shown/shown_function.h"

typedef struct Search
{
	bool (*is_changed)(Node *node);
	List *seen; /* functions may call themselves */
} Search;

/* Of this session. */
static List *readers = NIL;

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

static bool
finds(Node *node, void *argument)
{
	RangeTblEntry *entry = (RangeTblEntry *) node;
	Search *search = argument;

	if (node == NULL)
		return false;
	if (search->is_changed(node))
		return true;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, finds, search, QTW_EXAMINE_RTES_BEFORE);
	if (!IsA(node, RangeTblEntry))
		return expression_tree_walker(node, finds, search);
	if (call_of(entry) == NULL || list_member_oid(search->seen, call_of(entry)->funcid))
		return false;
	search->seen = lappend_oid(search->seen, call_of(entry)->funcid);
	return finds((Node *) inlined(entry), search);
}

void
kluster_examine_body(RangeTblEntry *entry, bool (*is_changed)(Node *node))
{
	MemoryContext caller;

	if (call_of(entry) == NULL || !finds((Node *) entry, &(Search){is_changed}))
		return;
	caller = MemoryContextSwitchTo(TopMemoryContext);
	readers = list_append_unique_oid(readers, call_of(entry)->funcid);
	MemoryContextSwitchTo(caller);
}

bool
kluster_has_changed_body(Oid function)
{
	return list_member_oid(readers, function);
}
