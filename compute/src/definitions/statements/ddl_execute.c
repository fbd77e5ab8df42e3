/*
 * ddl_execute.c: the query of CREATE TABLE ... AS EXECUTE.
 */
#include "postgres.h"

#include "commands/prepare.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/analyze.h"
#include "parser/parse_coerce.h"
#include "parser/parse_collate.h"
#include "parser/parse_expr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "definitions/statements/ddl_execute.h"

/* Computed once, also if the argument is volatile. */
static Expr *
value_of(Node *argument, Oid type)
{
	ParseState *state = make_parsestate(NULL);
	Node *given = transformExpr(state, copyObject(argument), EXPR_KIND_EXECUTE_PARAMETER);
	Node *value = coerce_to_target_type(state, given, exprType(given), type, -1, COERCION_ASSIGNMENT,
										COERCE_IMPLICIT_CAST, -1);

	if (value == NULL)
		ereport(ERROR, (errcode(ERRCODE_DATATYPE_MISMATCH),
						errmsg("a parameter of type %s cannot be coerced to the expected type %s",
							   format_type_be(exprType(given)), format_type_be(type))));
	assign_expr_collations(state, value);
	return evaluate_expr(expression_planner((Expr *) value), type, -1, get_typcollation(type));
}

static Node *
insert_values(Node *node, void *values)
{
	if (node == NULL)
		return NULL;
	if (IsA(node, Param) && ((Param *) node)->paramkind == PARAM_EXTERN)
		return copyObject((Node *) list_nth(values, ((Param *) node)->paramid - 1));
	if (IsA(node, Query))
		return (Node *) query_tree_mutator((Query *) node, insert_values, values, 0);
	return expression_tree_mutator(node, insert_values, values);
}

Query *
kluster_executed_query(const ExecuteStmt *statement)
{
	const CachedPlanSource *prepared = FetchPreparedStatement(statement->name, true)->plansource;
	List *types = NIL;
	List *values = NIL;
	Query *query;
	const ListCell *cell;

	if (prepared->raw_parse_tree == NULL || !IsA(prepared->raw_parse_tree->stmt, SelectStmt) ||
		prepared->resultDesc == NULL)
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE), errmsg("prepared statement is not a SELECT")));
	if (list_length(statement->params) != prepared->num_params)
		ereport(ERROR, (errcode(ERRCODE_SYNTAX_ERROR),
						errmsg("wrong number of parameters for prepared statement \"%s\"", statement->name)));
	query = parse_analyze_fixedparams(copyObject(prepared->raw_parse_tree), prepared->query_string,
									  prepared->param_types, prepared->num_params, NULL);
	/* From a copy, because an argument can call a function that deallocates the statement. */
	foreach(cell, statement->params)
		types = lappend_oid(types, prepared->param_types[foreach_current_index(cell)]);
	foreach(cell, statement->params)
		values = lappend(values, value_of(lfirst(cell), list_nth_oid(types, foreach_current_index(cell))));
	return castNode(Query, insert_values((Node *) query, values));
}
