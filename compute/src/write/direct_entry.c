/*
 * direct_entry.c: the derived columns of an UPDATE that is sent as one statement.
 */
#include "postgres.h"

#include "constraints/index_guard.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "base/quote.h"
#include "index/virtual_key.h"
#include "table/keys/overflow.h"
#include "write/direct_entry.h"
#include "write/written_column.h"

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

/* The contents are computed before it is known whether a row matches. Without one, PostgreSQL raises no error. */
static bool
is_fixed(const KlusterIndexColumn *column, Expr **values)
{
	const KlusterIndexDefinition *definition = column->definition;

	if (kluster_entry_can_fail((Node *) definition->predicate, NULL))
		return false;
	if (leaves_index(definition, values))
		return true;
	for (int number = -1; (number = bms_next_member(definition->sources, number)) >= 0;)
		if (values[number - 1] == NULL)
			return false;
	for (int i = 0; i < definition->count; i++)
		if (kluster_entry_can_fail((Node *) definition->parts[i].value, NULL))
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
	foreach(cell, kluster_without_virtual(kluster_index_columns_on(relation, assigned)))
		if (!is_fixed(lfirst(cell), values))
			return false;
	return !kluster_guards_need_rows(kluster_index_guards(relation), assigned, true);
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
