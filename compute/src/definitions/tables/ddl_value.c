/*
 * ddl_value.c: default values as MySQL literals.
 */
#include "postgres.h"

#include "access/table.h"
#include "executor/executor.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "definitions/tables/ddl_value.h"
#include "table/keys/overflow.h"
#include "table/part.h"
#include "types/value.h"

/* The identity that a part has from its table; NULL if there is none. Before PostgreSQL 17 only the table knows it. */
static Node *
identity_of_table(Relation part, AttrNumber number)
{
	Oid relid = kluster_table_of_part(RelationGetRelid(part));
	Relation table;
	Node *value = NULL;

	if (!OidIsValid(relid))
		return NULL;
	table = table_open(relid, AccessShareLock);
	number = get_attnum(relid, NameStr(TupleDescAttr(RelationGetDescr(part), number - 1)->attname));
	if (TupleDescAttr(RelationGetDescr(table), number - 1)->attidentity != '\0')
		value = build_column_default(table, number);
	table_close(table, AccessShareLock);
	return value;
}

Node *
kluster_column_default(Relation relation, AttrNumber number)
{
	Node *identity = identity_of_table(relation, number);

	return identity != NULL ? identity : build_column_default(relation, number);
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
kluster_constant_literal(Node *expression, Oid relid, AttrNumber number)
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
		KlusterCodec *codec = kluster_column_codec(relid, number);
		StringInfoData out;

		codec->longest = 0;
		initStringInfo(&out);
		kluster_append_value(&out, codec, value);
		literal = out.data;
	}
	FreeExecutorState(estate);
	return literal;
}
