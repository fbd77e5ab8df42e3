/*
 * bare_columns.c: removes the name of a table from the columns in its definitions.
 */
#include "postgres.h"

#include "nodes/nodeFuncs.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "definitions/distribution/bare_columns.h"

static bool
is_column_of(const List *words, Oid relid)
{
	int count = list_length(words);

	return (count == 2 || (count == 3 && strcmp(strVal(linitial(words)),
												get_namespace_name(get_rel_namespace(relid))) == 0)) &&
		   IsA(llast(words), String) && strcmp(strVal(list_nth(words, count - 2)), get_rel_name(relid)) == 0;
}

static bool
strip(Node *node, void *relid)
{
	ColumnRef *column = (ColumnRef *) node;

	if (node != NULL && IsA(node, ColumnRef) && is_column_of(column->fields, *(Oid *) relid))
		column->fields = list_make1(llast(column->fields));
	return raw_expression_tree_walker(node, strip, relid);
}

void
kluster_strip_table_name(Node *definition, Oid relid)
{
	ListCell *cell;

	switch (definition == NULL ? T_Invalid : nodeTag(definition))
	{
		case T_List:
			foreach(cell, (List *) definition)
				kluster_strip_table_name(lfirst(cell), relid);
			break;
		case T_AlterTableCmd:
			if (KLUSTER_SETS_EXPRESSION(castNode(AlterTableCmd, definition)))
				(void) strip(castNode(AlterTableCmd, definition)->def, &relid);
			else
				kluster_strip_table_name(castNode(AlterTableCmd, definition)->def, relid);
			break;
		case T_ColumnDef:
			(void) strip(castNode(ColumnDef, definition)->raw_default, &relid);
			kluster_strip_table_name((Node *) castNode(ColumnDef, definition)->constraints, relid);
			break;
		case T_Constraint:
			(void) strip(castNode(Constraint, definition)->raw_expr, &relid);
			break;
		case T_IndexStmt:
			if (castNode(IndexStmt, definition)->transformed)
				break;
			(void) strip(castNode(IndexStmt, definition)->whereClause, &relid);
			foreach(cell, castNode(IndexStmt, definition)->indexParams)
				(void) strip(lfirst_node(IndexElem, cell)->expr, &relid);
			break;
		default:
			break;
	}
}
