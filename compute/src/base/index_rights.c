/*
 * index_rights.c: the privilege for the functions of an index (see index_rights.h).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "nodes/nodeFuncs.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/index_rights.h"

static bool
check_function(Oid function, void *argument)
{
	if (function >= FirstNormalObjectId &&
		!DatumGetBool(DirectFunctionCall2(has_function_privilege_id, ObjectIdGetDatum(function),
										  CStringGetTextDatum("execute"))))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_FUNCTION, get_func_name(function));
	return false;
}

static bool
check_calls(Node *node, void *argument)
{
	return node != NULL && (check_functions_in_node(node, check_function, NULL) ||
							expression_tree_walker(node, check_calls, NULL));
}

/* The expressions of a partial index are only needed for some rows. */
static void
check_index(Oid index)
{
	HeapTuple row = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(index));
	bool is_null;
	Datum stored;

	if (!HeapTupleIsValid(row))
		return;
	stored = SysCacheGetAttr(INDEXRELID, row, Anum_pg_index_indpred, &is_null);
	if (is_null)
		stored = SysCacheGetAttr(INDEXRELID, row, Anum_pg_index_indexprs, &is_null);
	if (!is_null)
		(void) check_calls(stringToNode(TextDatumGetCString(stored)), NULL);
	ReleaseSysCache(row);
}

void
kluster_check_index_functions(const QueryDesc *query)
{
	MemoryContext caller;
	ListCell *cell;

	if (query->operation != CMD_INSERT || !IsA(query->planstate, ModifyTableState))
		return;
	caller = MemoryContextSwitchTo(query->estate->es_query_cxt);
	foreach(cell, RelationGetIndexList(
					  castNode(ModifyTableState, query->planstate)->resultRelInfo->ri_RelationDesc))
		check_index(lfirst_oid(cell));
	MemoryContextSwitchTo(caller);
}
