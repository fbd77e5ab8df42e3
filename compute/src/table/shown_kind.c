/*
 * shown_kind.c: shows sharded tables as ordinary tables in the catalogs.
 *
 * In PostgreSQL they are foreign tables. Many programs ignore foreign tables or their keys: drivers, object
 * mappers, migration tools, psql's \dt, information_schema. So queries on pg_class.relkind see an ordinary
 * table and ordinary indexes, as the user has created them. The stored values do not change. PostgreSQL's own
 * code does not read its catalogs with queries, so it sees the real values. pg_foreign_table shows the
 * shards.
 *
 * Calls of functions that get an index are replaced in the same way (shown_index.h), and so are the types of objects
 * that event triggers get (shown_event.h).
 *
 * psql and pg_dump search for foreign keys only if pg_class.relhastriggers is true, because PostgreSQL uses
 * triggers for them. So it is shown as true for sharded tables with foreign keys or references to them.
 */
#include "postgres.h"

#include "catalog/index.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "fmgr.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/parse_func.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"

#include "base/sibling_column.h"
#include "table/dump.h"
#include "table/foreign_key.h"
#include "table/shown_event.h"
#include "table/shown_index.h"
#include "table/shown_kind.h"
#include "table/shown_list.h"
#include "table/table_shape.h"

PG_FUNCTION_INFO_V1(kluster_shown_kind);

Datum
kluster_shown_kind(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);
	char kind = PG_GETARG_CHAR(1);

	if (kind == RELKIND_FOREIGN_TABLE && (kluster_is_sharded(relid) || kluster_is_dropped_table(relid)))
		kind = RELKIND_RELATION;
	else if (kind == RELKIND_PARTITIONED_INDEX && kluster_is_sharded(IndexGetRelation(relid, true)))
		kind = RELKIND_INDEX;
	PG_RETURN_CHAR(kind);
}

PG_FUNCTION_INFO_V1(kluster_shown_triggers);

Datum
kluster_shown_triggers(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);
	bool has_triggers = PG_GETARG_BOOL(1);
	bool can_have_keys = get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE || kluster_is_sharded(relid);

	PG_RETURN_BOOL(has_triggers || (can_have_keys && kluster_foreign_keys_of(relid, 0) != NIL));
}

static bool
is_catalog(const RangeTblEntry *entry)
{
	return entry->rtekind == RTE_RELATION && entry->relid == RelationRelationId;
}

static bool
reads_catalog(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (IsA(node, RangeTblEntry))
		return is_catalog((RangeTblEntry *) node) || kluster_object_type_column((RangeTblEntry *) node) != 0;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, reads_catalog, context, QTW_EXAMINE_RTES_BEFORE);
	if (kluster_is_index_call(node))
		return true;
	return expression_tree_walker(node, reads_catalog, context);
}

typedef struct Replacement
{
	List *queries;	   /* that are around the expression, the innermost first */
	Oid kind_function; /* InvalidOid: the real kind is shown */
	Oid triggers_function;
	bool replaces_calls; /* see shown_index.h */
} Replacement;

/* The table or function that a column belongs to; NULL if it is outside of the query. */
static const RangeTblEntry *
source_of(const Var *column, const Replacement *replacement)
{
	Query *query;

	if (column->varlevelsup >= list_length(replacement->queries))
		return NULL;
	query = list_nth(replacement->queries, column->varlevelsup);
	return column->varno <= 0 || column->varno > list_length(query->rtable)
			   ? NULL
			   : rt_fetch(column->varno, query->rtable);
}

/* The function that replaces the column; InvalidOid if the column is not replaced. */
static Oid
function_for(const Var *column, const Replacement *replacement)
{
	const RangeTblEntry *source = source_of(column, replacement);

	if (source == NULL || !is_catalog(source))
		return InvalidOid;
	if (column->varattno == Anum_pg_class_relkind)
		return replacement->kind_function;
	return column->varattno == Anum_pg_class_relhastriggers ? replacement->triggers_function : InvalidOid;
}

static bool
is_object_type(const Var *column, const Replacement *replacement)
{
	const RangeTblEntry *source = source_of(column, replacement);

	return source != NULL && column->varattno > 0 && column->varattno == kluster_object_type_column(source);
}

static Node *
shown(Var *column, Oid function)
{
	Var *relid = kluster_sibling_oid(column, Anum_pg_class_oid);

	return (Node *) makeFuncExpr(function, column->vartype, list_make2(relid, copyObject(column)), InvalidOid,
								 InvalidOid, COERCE_EXPLICIT_CALL);
}

static Node *
replace_columns(Node *node, void *context)
{
	Replacement *replacement = context;
	Oid function;

	if (node == NULL)
		return NULL;
	function = IsA(node, Var) ? function_for((Var *) node, replacement) : InvalidOid;
	if (OidIsValid(function))
		return shown((Var *) node, function);
	if (OidIsValid(replacement->kind_function) && IsA(node, Var) && is_object_type((Var *) node, replacement))
		return kluster_shown_object_type((Var *) node, replacement->kind_function);
	if (replacement->replaces_calls && kluster_is_index_call(node))
		return kluster_replace_index_call(
			castNode(FuncExpr, expression_tree_mutator(node, replace_columns, context)));
	if (IsA(node, Query))
	{
		Query *query;

		replacement->queries = lcons(node, replacement->queries);
		query = query_tree_mutator((Query *) node, replace_columns, context, 0);
		replacement->queries = list_delete_first(replacement->queries);
		return (Node *) query;
	}
	return expression_tree_mutator(node, replace_columns, context);
}

/* In a database without the extension there is no such function, and there are no sharded tables. */
static Oid
find_function(const char *name, Oid type)
{
	Oid types[] = {OIDOID, type};

	return LookupFuncName(list_make2(makeString("kluster"), makeString(pstrdup(name))), 2, types, true);
}

Query *
kluster_show_ordinary_tables(Query *query)
{
	Replacement replacement = {.queries = NIL};

	if (creating_extension || !reads_catalog((Node *) query, NULL))
		return query;
	replacement.triggers_function = find_function("shown_triggers", BOOLOID);
	if (!kluster_shows_foreign_tables())
	{
		kluster_list_whole_tables(query, find_function("listed_kind", CHAROID));
		replacement.kind_function = find_function("shown_kind", CHAROID);
		replacement.replaces_calls = true;
	}
	return castNode(Query, replace_columns((Node *) query, &replacement));
}
