/*
 * sequence_support.c: replaces nextval() and setval() by functions for the whole cluster.
 *
 * The extension attaches a support function to PostgreSQL's nextval() and setval(). PostgreSQL calls it
 * whenever it simplifies an expression with them before execution: in queries, column defaults, COPY,
 * PL/pgSQL, and bodies of SQL functions. It returns a call of kluster.nextval(). Identity columns do not call
 * a function, so their expression is replaced in the planner's hook, and in sequence_copy.c. Catalogs, \d and dumps still show
 * nextval().
 *
 * All calls are replaced, even before this compute node knows its cluster, because plans may be reused later.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_class.h"
#include "catalog/pg_sequence.h"
#include "catalog/pg_type.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "nodes/supportnodes.h"
#include "parser/parse_func.h"
#include "utils/fmgroids.h"

#include "base/compat.h"
#include "definitions/sequences/sequence.h"
#include "definitions/sequences/sequence_support.h"
#include "table/dump.h"

PG_FUNCTION_INFO_V1(kluster_nextval_support);

static Oid
function_named(const char *name, int arguments)
{
	static const Oid types[] = {REGCLASSOID, INT8OID, BOOLOID};

	return LookupFuncName(list_make2(makeString("kluster"), makeString(pstrdup(name))), arguments, types,
						  true);
}

/* The function to call instead; InvalidOid if there is none. */
static Oid
replacement_of(Oid function)
{
	switch (function)
	{
		case F_NEXTVAL:
			return function_named("nextval", 1);
		case F_SETVAL_REGCLASS_INT8:
			return function_named("setval", 2);
		case F_SETVAL_REGCLASS_INT8_BOOL:
			return function_named("setval", 3);
		default:
			return InvalidOid;
	}
}

Datum
kluster_nextval_support(PG_FUNCTION_ARGS)
{
	Node *request = (Node *) PG_GETARG_POINTER(0);
	FuncExpr *call;
	Oid replacement;

	if (!IsA(request, SupportRequestSimplify))
		PG_RETURN_POINTER(NULL);
	call = ((SupportRequestSimplify *) request)->fcall;
	replacement = replacement_of(call->funcid);
	if (!OidIsValid(replacement))
		PG_RETURN_POINTER(NULL);
	call = copyObject(call);
	call->funcid = replacement;
	PG_RETURN_POINTER(call);
}

Expr *
kluster_identity_call(const NextValueExpr *expression)
{
	Oid function = function_named("nextval_identity", 1);
	Const *sequence =
		makeConst(REGCLASSOID, -1, InvalidOid, sizeof(Oid), ObjectIdGetDatum(expression->seqid), false, true);
	FuncExpr *call =
		makeFuncExpr(function, INT8OID, list_make1(sequence), InvalidOid, InvalidOid, COERCE_SQL_SYNTAX);

	if (expression->typeId == INT4OID)
		return (Expr *) makeFuncExpr(F_INT4_INT8, INT4OID, list_make1(call), InvalidOid, InvalidOid,
									 COERCE_IMPLICIT_CAST);
	if (expression->typeId == INT2OID)
		return (Expr *) makeFuncExpr(F_INT2_INT8, INT2OID, list_make1(call), InvalidOid, InvalidOid,
									 COERCE_IMPLICIT_CAST);
	return (Expr *) call;
}

/* The parser gives this form only to functions of pg_catalog. */
bool
kluster_is_identity_call(const Node *call)
{
	return call != NULL && IsA(call, FuncExpr) && ((const FuncExpr *) call)->funcformat == COERCE_SQL_SYNTAX;
}

static Node *
replace_identities(Node *node, void *argument)
{
	if (node == NULL)
		return NULL;
	if (IsA(node, NextValueExpr))
		return (Node *) kluster_identity_call((NextValueExpr *) node);
	if (IsA(node, Query))
		return (Node *) query_tree_mutator((Query *) node, replace_identities, argument, 0);
	return expression_tree_mutator(node, replace_identities, argument);
}

static bool
has_identities(Node *node, void *argument)
{
	if (node == NULL)
		return false;
	if (IsA(node, NextValueExpr))
		return true;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, has_identities, argument, 0);
	return expression_tree_walker(node, has_identities, argument);
}

/* Since version 18, pg_dump reads all sequences with one query, through a function. */
static void
prepare_all_sequences(void)
{
	Relation catalog = table_open(SequenceRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *sequences = NIL;
	HeapTuple tuple;
	ListCell *cell;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		sequences = lappend_oid(sequences, ((Form_pg_sequence) GETSTRUCT(tuple))->seqrelid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	foreach(cell, sequences)
		kluster_show_position(lfirst_oid(cell));
}

Query *
kluster_replace_identities(Query *query)
{
	if ((query->commandType == CMD_INSERT || query->commandType == CMD_UPDATE ||
		 query->commandType == CMD_MERGE || query->hasModifyingCTE) &&
		has_identities((Node *) query, NULL) && OidIsValid(function_named("nextval_identity", 1)))
		return castNode(Query, replace_identities((Node *) query, NULL));
	return query;
}

void
kluster_prepare_read_sequences(const PlannedStmt *planned, const char *source)
{
	ListCell *cell;

	foreach(cell, planned->rtable)
	{
		const RangeTblEntry *entry = lfirst_node(RangeTblEntry, cell);

		if (entry->rtekind == RTE_RELATION && entry->relkind == RELKIND_SEQUENCE)
			kluster_show_position(entry->relid);
	}
	if (kluster_is_dump() && source != NULL && strstr(source, "pg_get_sequence_data") != NULL)
		prepare_all_sequences();
}
