/*
 * index_guard.c: the errors with which an index refuses a row, as far as no index column raises them.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/transam.h"
#include "catalog/pg_index.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "base/execute_privilege.h"
#include "constraints/index_guard.h"
#include "index/index_column.h"
#include "index/index_definition.h"

typedef struct Guard
{
	const KlusterIndexDefinition *definition;
	Node *calls; /* as the catalog has them, if they include functions of users; NULL once they are checked */
	bool computes;
	List *values;		  /* the expressions that can fail */
	ExprContext *context; /* NULL: no row has come yet */
	ExprState *predicate;
	List *states; /* of the values */
} Guard;

static bool
is_fallible(Oid function, void *context)
{
	return function != F_LOWER_TEXT && function != F_UPPER_TEXT && !get_func_leakproof(function);
}

bool
kluster_entry_can_fail(Node *node, void *context)
{
	return node != NULL && (IsA(node, CoerceToDomain) || check_functions_in_node(node, is_fallible, NULL) ||
							expression_tree_walker(node, kluster_entry_can_fail, NULL));
}

static bool
check_function(Oid function, void *argument)
{
	if (function >= FirstNormalObjectId)
		kluster_require_execute(function);
	return false;
}

static bool
check_calls(Node *node, void *argument)
{
	return node != NULL && (check_functions_in_node(node, check_function, NULL) ||
							expression_tree_walker(node, check_calls, NULL));
}

/* What each row needs, as stored text: the condition, or else the expressions. NULL if the index has neither. */
static char *
first_part_of(Oid index)
{
	HeapTuple row = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(index));
	bool is_null;
	Datum stored;
	char *tree;

	if (!HeapTupleIsValid(row))
		return NULL;
	stored = SysCacheGetAttr(INDEXRELID, row, Anum_pg_index_indpred, &is_null);
	if (is_null)
		stored = SysCacheGetAttr(INDEXRELID, row, Anum_pg_index_indexprs, &is_null);
	tree = is_null ? NULL : TextDatumGetCString(stored);
	ReleaseSysCache(row);
	return tree;
}

static bool
names_function_of_user(const char *text)
{
	for (const char *at = text; (at = strstr(at, "funcid ")) != NULL; at++)
		if (atooid(at + strlen("funcid ")) >= FirstNormalObjectId)
			return true;
	return false;
}

static Guard *
guard_of(Oid id)
{
	const char *text = first_part_of(id);
	bool calls = text != NULL && names_function_of_user(text);
	bool lacks_columns = text != NULL && !kluster_has_index_columns(id);
	Relation index;
	Guard *guard;

	if (!calls && !lacks_columns)
		return NULL;
	guard = palloc0(sizeof(Guard));
	index = index_open(id, AccessShareLock);
	guard->definition = kluster_index_definition(index);
	index_close(index, AccessShareLock);
	guard->calls = calls ? stringToNode(text) : NULL;
	for (int i = 0; lacks_columns && i < guard->definition->count; i++)
		if (kluster_entry_can_fail((Node *) guard->definition->parts[i].value, NULL))
			guard->values = lappend(guard->values, guard->definition->parts[i].value);
	guard->computes = guard->values != NIL ||
					  (lacks_columns && kluster_entry_can_fail((Node *) guard->definition->predicate, NULL));
	return calls || guard->computes ? guard : NULL;
}

Expr *
kluster_guard_condition(Oid index)
{
	const Guard *guard = guard_of(index);
	NullTest *test = makeNode(NullTest);
	CaseExpr *choice = makeNode(CaseExpr);
	CaseWhen *is_in_index = makeNode(CaseWhen);

	if (guard == NULL || !guard->computes)
		return NULL;
	/* CASE WHEN condition THEN num_nulls(…) ELSE 0 END IS NULL */
	choice->casetype = INT4OID;
	choice->args = list_make1(is_in_index);
	choice->defresult =
		(Expr *) makeConst(INT4OID, -1, InvalidOid, sizeof(int32), Int32GetDatum(0), false, true);
	is_in_index->expr = make_ands_explicit(guard->definition->predicate);
	is_in_index->result =
		(Expr *) makeFuncExpr(F_NUM_NULLS, INT4OID, lappend(guard->values, makeBoolConst(true, false)),
							  InvalidOid, InvalidOid, COERCE_EXPLICIT_CALL);
	test->arg = (Expr *) choice;
	test->nulltesttype = IS_NULL;
	return (Expr *) test;
}

List *
kluster_index_guards(Relation relation)
{
	List *guards = NIL;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
	{
		Guard *guard = guard_of(lfirst_oid(cell));

		if (guard != NULL)
			guards = lappend(guards, guard);
	}
	return guards;
}

static bool
reads(const Guard *guard, const Bitmapset *columns)
{
	return columns == NULL || bms_overlap(guard->definition->sources, columns);
}

bool
kluster_guards_need_rows(const List *guards, const Bitmapset *columns, bool or_calls)
{
	const ListCell *cell;

	foreach(cell, guards)
		if ((or_calls || ((const Guard *) lfirst(cell))->computes) && reads(lfirst(cell), columns))
			return true;
	return false;
}

static void
compute(Guard *guard, TupleTableSlot *row, EState *estate)
{
	bool is_null;
	ListCell *cell;

	if (guard->context == NULL)
	{
		guard->context = CreateExprContext(estate);
		guard->predicate = ExecPrepareQual(guard->definition->predicate, estate);
	}
	ResetExprContext(guard->context);
	guard->context->ecxt_scantuple = row;
	if (!ExecQual(guard->predicate, guard->context))
		return;
	if (guard->states == NIL)
		guard->states = ExecPrepareExprList(guard->values, estate);
	foreach(cell, guard->states)
		(void) ExecEvalExprSwitchContext(lfirst(cell), guard->context, &is_null);
}

void
kluster_pass_guards(const List *guards, TupleTableSlot *row, const Bitmapset *changed, EState *estate)
{
	const ListCell *cell;

	foreach(cell, guards)
	{
		Guard *guard = lfirst(cell);

		if (!reads(guard, changed))
			continue;
		(void) check_calls(guard->calls, NULL);
		guard->calls = NULL;
		if (guard->computes)
			compute(guard, row, estate);
	}
}
