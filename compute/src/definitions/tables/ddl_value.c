/*
 * ddl_value.c: default values as MySQL literals.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "definitions/tables/ddl_value.h"
#include "types/value.h"

Node *
kluster_column_default(Relation relation, AttrNumber number)
{
	return build_column_default(relation, number);
}

/* Unlike the planner, this computes nothing. */
static bool
has_volatile_default_argument(Node *node, void *context)
{
	if (node != NULL && IsA(node, FuncExpr))
	{
		FuncExpr *call = (FuncExpr *) node;
		HeapTuple function = SearchSysCacheCopy1(PROCOID, ObjectIdGetDatum(call->funcid));

		node =
			(Node *) expand_function_arguments(copyObject(call->args), false, call->funcresulttype, function);
		if (contain_volatile_functions(node))
			return true;
	}
	return expression_tree_walker(node, has_volatile_default_argument, context);
}

static bool
is_volatile(Node *expression)
{
	return contain_volatile_functions(expression) || has_volatile_default_argument(expression, NULL);
}

bool
kluster_differs_by_row(Relation relation, AttrNumber number)
{
	Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), number - 1);

	if (column->attidentity != '\0')
		return true;
	return column->attgenerated != '\0' ? contain_var_clause(kluster_column_default(relation, number))
										: is_volatile(kluster_column_default(relation, number));
}

char *
kluster_constant_literal(Node *expression)
{
	EState *estate;
	ExprState *state;
	Datum value;
	bool is_null;
	char *literal = NULL;

	if (expression == NULL || is_volatile(expression))
		return NULL;
	estate = CreateExecutorState();
	state = ExecPrepareExpr((Expr *) expression, estate);
	value = ExecEvalExprSwitchContext(state, GetPerTupleExprContext(estate), &is_null);
	if (!is_null)
	{
		StringInfoData out;

		initStringInfo(&out);
		kluster_append_value(&out, kluster_codec(exprType(expression), exprTypmod(expression)), value);
		literal = out.data;
	}
	FreeExecutorState(estate);
	return literal;
}
