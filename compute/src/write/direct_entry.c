/*
 * direct_entry.c: the derived columns of an UPDATE that is sent as one statement.
 */
#include "postgres.h"

#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "table/keys/overflow.h"
#include "write/direct_entry.h"
#include "write/written_column.h"

static bool
is_fallible(Oid function, void *context)
{
	return function != F_LOWER_TEXT && function != F_UPPER_TEXT && !get_func_leakproof(function);
}

/* The contents are computed before it is known whether a row matches. Without one, PostgreSQL raises no error. */
static bool
can_fail(Node *node, void *context)
{
	return node != NULL && (IsA(node, CoerceToDomain) || check_functions_in_node(node, is_fallible, NULL) ||
							expression_tree_walker(node, can_fail, NULL));
}

static Node *
with_constants(Node *node, void *values)
{
	Expr *value = node != NULL && IsA(node, Var) && ((Var *) node)->varattno > 0
					  ? ((Expr **) values)[((Var *) node)->varattno - 1]
					  : NULL;

	if (value != NULL && IsA(value, Const))
		return copyObjectImpl(value);
	return expression_tree_mutator(node, with_constants, values);
}

static bool
leaves_index(const KlusterIndexDefinition *definition, Expr **values)
{
	const ListCell *cell;

	foreach(cell, definition->predicate)
	{
		Const *result = (Const *) eval_const_expressions(NULL, with_constants(lfirst(cell), values));

		if (IsA(result, Const) && (result->constisnull || !DatumGetBool(result->constvalue)))
			return true;
	}
	return false;
}

static bool
is_fixed(const KlusterIndexColumn *column, Expr **values)
{
	const KlusterIndexDefinition *definition = column->definition;

	if (can_fail((Node *) definition->predicate, NULL))
		return false;
	if (leaves_index(definition, values))
		return true;
	for (int number = -1; (number = bms_next_member(definition->sources, number)) >= 0;)
		if (values[number - 1] == NULL)
			return false;
	for (int i = 0; i < definition->count; i++)
		if (can_fail((Node *) definition->parts[i].value, NULL))
			return false;
	/* The error about a duplicate needs the row. */
	return column->kind != KLUSTER_DIGEST;
}

bool
kluster_has_fixed_entries(Relation relation, const Bitmapset *assigned, Expr **values)
{
	ListCell *cell;

	for (int number = -1; (number = bms_next_member(assigned, number)) >= 0;)
		if (values[number - 1] == NULL &&
			kluster_longest_value(RelationGetRelid(relation), (AttrNumber) number) > 0)
			return false;
	foreach(cell, kluster_index_columns_on(relation, assigned))
		if (!is_fixed(lfirst(cell), values))
			return false;
	return true;
}

char *
kluster_with_entries(const char *sql, const List *columns, TupleTableSlot *row)
{
	const char *condition = kluster_find_outside(sql, " WHERE ");
	StringInfoData out;
	const ListCell *cell;

	initStringInfo(&out);
	appendBinaryStringInfo(&out, sql, (int) (condition - sql));
	foreach(cell, columns)
	{
		appendStringInfoString(&out, ", ");
		kluster_append_assignment(&out, lfirst(cell), row);
	}
	appendStringInfoString(&out, condition);
	return out.data;
}
