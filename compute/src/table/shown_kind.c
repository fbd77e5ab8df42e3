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

#include "access/htup_details.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_statistic.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parse_func.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "base/compat.h"
#include "base/sibling_column.h"
#include "table/dump.h"
#include "table/foreign_key.h"
#include "table/part.h"
#include "table/shown/dumped_table.h"
#include "table/shown/shown_event.h"
#include "table/shown/shown_function.h"
#include "table/shown/shown_index.h"
#include "table/shown/shown_list.h"
#include "table/shown/shown_object.h"
#include "table/shown/shown_sum.h"
#include "table/shown_kind.h"
#include "table/table_shape.h"

/* No relation of PostgreSQL has this kind. */
#define HIDDEN_KIND '-'

/* DuckDB opens a further connection for each 1,000 pages. These would gain nothing, and cannot import its snapshot while others write. */
#define MOST_DUCKDB_PAGES 1000

/* A loop over all sequences would fail at the one that numbers large objects. */
static bool
is_hidden_sequence(Oid relid)
{
	return !superuser() && !kluster_is_dump() &&
		   get_rel_namespace(relid) == get_namespace_oid("kluster", true);
}

PG_FUNCTION_INFO_V1(kluster_shown_kind);

Datum
kluster_shown_kind(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);
	char kind = PG_GETARG_CHAR(1);

	if (kind == RELKIND_FOREIGN_TABLE && kluster_is_dump() &&
		kluster_is_dumped_whole(kluster_table_of_part(relid)))
		kind = HIDDEN_KIND;
	else if (kind == RELKIND_PARTITIONED_TABLE && kluster_is_dumped_whole(relid))
		kind = RELKIND_RELATION;
	else if (kind == RELKIND_FOREIGN_TABLE && (kluster_is_sharded(relid) || kluster_is_dropped_table(relid)))
		kind = RELKIND_RELATION;
	else if (kind == RELKIND_PARTITIONED_INDEX && (kluster_is_sharded(IndexGetRelation(relid, true)) ||
												   kluster_is_dumped_whole(IndexGetRelation(relid, true))))
		kind = RELKIND_INDEX;
	else if (kind == RELKIND_SEQUENCE && is_hidden_sequence(relid))
		kind = HIDDEN_KIND;
	PG_RETURN_CHAR(kind);
}

PG_FUNCTION_INFO_V1(kluster_listed_kind);

Datum
kluster_listed_kind(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);
	char kind = PG_GETARG_CHAR(1);

	if (kind == RELKIND_PARTITIONED_TABLE && kluster_is_distributed(relid))
		PG_RETURN_CHAR(RELKIND_RELATION);
	if (kind == RELKIND_PARTITIONED_INDEX && kluster_is_distributed(IndexGetRelation(relid, true)))
		PG_RETURN_CHAR(RELKIND_INDEX);
	return kluster_shown_kind(fcinfo);
}

PG_FUNCTION_INFO_V1(kluster_listed_children);

Datum
kluster_listed_children(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);

	PG_RETURN_BOOL(PG_GETARG_BOOL(1) && !kluster_is_distributed(relid) &&
				   !kluster_is_distributed(IndexGetRelation(relid, true)));
}

PG_FUNCTION_INFO_V1(kluster_shown_pages);

/* Readers divide a table by this number (ctid_range.h). Some never end with the -1 that ANALYZE gives a partitioned one. */
Datum
kluster_shown_pages(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);
	int64 pages = 0;
	ListCell *cell;

	if (PG_GETARG_INT32(1) >= 0 || !kluster_is_distributed(relid))
		PG_RETURN_DATUM(PG_GETARG_DATUM(1));
	foreach(cell, find_inheritance_children(relid, NoLock))
	{
		HeapTuple part = SearchSysCache1(RELOID, ObjectIdGetDatum(lfirst_oid(cell)));

		if (!HeapTupleIsValid(part))
			continue;
		pages += ((Form_pg_class) GETSTRUCT(part))->relpages;
		ReleaseSysCache(part);
	}
	PG_RETURN_INT32(Min(pages, PG_INT32_MAX));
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
is_changed(Node *node)
{
	if (IsA(node, RangeTblEntry))
		return kluster_has_unlisted_rows((RangeTblEntry *) node) ||
			   kluster_object_type_column((RangeTblEntry *) node) != 0;
	return kluster_is_index_call(node) || kluster_is_object_call(node);
}

static bool
find_catalogs(Node *node, void *found)
{
	if (node == NULL)
		return false;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, find_catalogs, found, QTW_EXAMINE_RTES_BEFORE);
	*(bool *) found |= is_changed(node);
	if (!IsA(node, RangeTblEntry))
		return expression_tree_walker(node, find_catalogs, found);
	kluster_examine_body((RangeTblEntry *) node, is_changed);
	return false;
}

typedef struct Replacement
{
	List *queries;	   /* that are around the expression, the innermost first */
	Oid kind_function; /* InvalidOid: the real kind is shown */
	Oid triggers_function;
	Oid pages_function;
	Oid children_function;
	Oid list_function;
	bool sums_pages;	 /* not if the query also finds the parts, which would count twice */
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

/* DuckDB does not name itself, so its query for tables is known by the names of its columns. */
static bool
is_from_duckdb(const Query *query)
{
	static const char *const names[] = {"namespace_id", "relpages", "type_modifier", "ndim"};
	size_t found = 0;
	const ListCell *cell;

	foreach(cell, query->targetList)
	{
		const char *name = lfirst_node(TargetEntry, cell)->resname;

		found += found < lengthof(names) && name != NULL && strcmp(name, names[found]) == 0;
	}
	return found == lengthof(names);
}

static Node *
pages_for_duckdb(Node *pages)
{
	Const *most =
		makeConst(INT4OID, -1, InvalidOid, sizeof(int32), Int32GetDatum(MOST_DUCKDB_PAGES), false, true);

	return (Node *) makeFuncExpr(F_INT4SMALLER, INT4OID, list_make2(pages, most), InvalidOid, InvalidOid,
								 COERCE_EXPLICIT_CALL);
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
	if (column->varattno == Anum_pg_class_relpages &&
		(replacement->sums_pages || is_from_duckdb(linitial(replacement->queries))))
		return replacement->pages_function;
	if (column->varattno == Anum_pg_class_relhassubclass)
		return replacement->children_function;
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

static bool
is_in_catalog(const Var *column, AttrNumber number, const Replacement *replacement)
{
	const RangeTblEntry *source = source_of(column, replacement);

	return column->varattno == number && source != NULL && is_catalog(source);
}

/* CASE WHEN oid IS NOT NULL THEN ROW(oid, relname, ...) END, because an outer join may find no row. */
static Node *
row_of_columns(const Var *whole)
{
	TupleDesc columns = lookup_rowtype_tupdesc_copy(whole->vartype, -1);
	RowExpr *row = makeNode(RowExpr);
	NullTest *exists = makeNode(NullTest);
	CaseWhen *when = makeNode(CaseWhen);
	CaseExpr *choice = makeNode(CaseExpr);

	for (int i = 0; i < columns->natts; i++)
	{
		Var *column = kluster_sibling_oid(whole, (AttrNumber) (i + 1));

		column->vartype = TupleDescAttr(columns, i)->atttypid;
		column->varcollid = TupleDescAttr(columns, i)->attcollation;
		row->args = lappend(row->args, column);
	}
	row->row_typeid = choice->casetype = whole->vartype;
	exists->arg = (Expr *) kluster_sibling_oid(whole, Anum_pg_class_oid);
	exists->nulltesttype = IS_NOT_NULL;
	when->expr = (Expr *) exists;
	when->result = (Expr *) row;
	choice->args = list_make1(when);
	choice->defresult = (Expr *) makeNullConst(whole->vartype, -1, InvalidOid);
	return (Node *) choice;
}

static Expr *
letter_constant(char letter)
{
	return (Expr *) makeConst(CHAROID, -1, InvalidOid, 1, CharGetDatum(letter), false, true);
}

/* CASE WHEN relkind = 'f' THEN 'p' ELSE relpersistence END, because there is no CREATE UNLOGGED FOREIGN TABLE. */
static Node *
dumped_persistence(Var *column)
{
	Var *kind = kluster_sibling_oid(column, Anum_pg_class_relkind);
	CaseWhen *when = makeNode(CaseWhen);
	CaseExpr *choice = makeNode(CaseExpr);

	kind->vartype = choice->casetype = CHAROID;
	when->expr =
		(Expr *) makeFuncExpr(F_CHAREQ, BOOLOID, list_make2(kind, letter_constant(RELKIND_FOREIGN_TABLE)),
							  InvalidOid, InvalidOid, COERCE_EXPLICIT_CALL);
	when->result = letter_constant(RELPERSISTENCE_PERMANENT);
	choice->args = list_make1(when);
	choice->defresult = (Expr *) column;
	return (Node *) choice;
}

static bool
is_inherited_flag(const Var *column, const Replacement *replacement)
{
	const RangeTblEntry *source = source_of(column, replacement);

	return column->varattno == Anum_pg_statistic_stainherit && source != NULL &&
		   source->relid == StatisticRelationId;
}

/* listed_kind(relid, 'p') = 'p' */
static Expr *
is_not_distributed(Node *relid, Oid function)
{
	Expr *parent = letter_constant(RELKIND_PARTITIONED_TABLE);
	FuncExpr *kind = makeFuncExpr(function, CHAROID, list_make2(relid, parent), InvalidOid, InvalidOid,
								  COERCE_EXPLICIT_CALL);

	return (Expr *) makeFuncExpr(F_CHAREQ, BOOLOID, list_make2(kind, parent), InvalidOid, InvalidOid,
								 COERCE_EXPLICIT_CALL);
}

/* The rows in the parts of a distributed table are its own. */
static Node *
shown_inherited_flag(Var *column, Oid function)
{
	Var *relid = kluster_sibling_oid(column, Anum_pg_statistic_starelid);

	return (Node *) make_andclause(list_make2(column, is_not_distributed((Node *) relid, function)));
}

/* A program that copies the key without the partitions would make a table that takes no rows. */
static Node *
shown_partition_key(FuncExpr *call, Oid function)
{
	CaseWhen *when = makeNode(CaseWhen);
	CaseExpr *choice = makeNode(CaseExpr);

	if (expression_returns_set((Node *) call))
		return (Node *) call;
	when->expr = is_not_distributed(copyObject((Node *) linitial(call->args)), function);
	when->result = (Expr *) call;
	choice->casetype = TEXTOID;
	choice->casecollid = call->funccollid;
	choice->args = list_make1(when);
	choice->defresult = (Expr *) makeNullConst(TEXTOID, -1, call->funccollid);
	return (Node *) choice;
}

/* A subquery would get the column of some row of the group, also where the grouping set makes it NULL. */
static bool
refuse_grouped_columns(Node *node, void *replacement)
{
	ListCell *cell;

	if (node == NULL || IsA(node, Aggref))
		return false;
	if (!IsA(node, Query))
		return expression_tree_walker(node, refuse_grouped_columns, replacement);
	foreach(cell, pull_vars_of_level(node, 1))
	{
		Var column = *lfirst_node(Var, cell);

		column.varlevelsup = 0;
		if (OidIsValid(function_for(&column, replacement)))
			ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
							errmsg("a subquery cannot use pg_class.%s of a query with grouping sets",
								   get_attname(RelationRelationId, column.varattno, false)),
							errhint("Select the column in a subquery in FROM, and group by its result.")));
	}
	return false;
}

static Node *
replace_columns(Node *node, void *context)
{
	Replacement *replacement = context;
	Oid function;

	if (node == NULL)
		return NULL;
	if (IsA(node, Var) && is_in_catalog((Var *) node, InvalidAttrNumber, replacement))
		return replace_columns(row_of_columns((Var *) node), context);
	if (IsA(node, Var) && is_in_catalog((Var *) node, Anum_pg_class_relpersistence, replacement) &&
		kluster_dumps_foreign_tables())
		return dumped_persistence((Var *) node);
	if (OidIsValid(replacement->list_function) && IsA(node, Var) &&
		is_inherited_flag((Var *) node, replacement))
		return shown_inherited_flag((Var *) node, replacement->list_function);
	function = IsA(node, Var) ? function_for((Var *) node, replacement) : InvalidOid;
	if (OidIsValid(function) && function == replacement->pages_function &&
		is_from_duckdb(linitial(replacement->queries)))
		return pages_for_duckdb(shown((Var *) node, function));
	if (OidIsValid(function))
		return shown((Var *) node, function);
	if (OidIsValid(replacement->kind_function) && IsA(node, Var) && is_object_type((Var *) node, replacement))
		return kluster_shown_object_type((Var *) node, replacement->kind_function);
	if (OidIsValid(replacement->children_function) && is_funcclause(node) &&
		castNode(FuncExpr, node)->funcid == F_PG_GET_PARTKEYDEF)
		return shown_partition_key(castNode(FuncExpr,
											expression_tree_mutator(node, replace_columns, context)),
								   replacement->list_function);
	if (OidIsValid(replacement->children_function) && is_funcclause(node) &&
		kluster_is_summed(castNode(FuncExpr, node)->funcid))
		return kluster_shown_sum(castNode(FuncExpr, expression_tree_mutator(node, replace_columns, context)));
	if (kluster_is_object_call(node))
		return kluster_replace_object_call(
			castNode(FuncExpr, expression_tree_mutator(node, replace_columns, context)));
	if (replacement->replaces_calls && kluster_is_index_call(node))
		return kluster_replace_index_call(
			castNode(FuncExpr, expression_tree_mutator(node, replace_columns, context)));
	if (IsA(node, Query))
	{
		Query *query = (Query *) node;

		replacement->queries = lcons(node, replacement->queries);
		if (query->groupingSets != NIL)
			(void) refuse_grouped_columns((Node *) list_make2(query->targetList, query->havingQual), context);
		query = query_tree_mutator(query, replace_columns, context, 0);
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

static void
show_whole_tables(Query *query, Replacement *replacement)
{
	KlusterListWish wish = kluster_list_wish(query);
	Oid listed_kind = find_function("listed_kind", CHAROID);

	kluster_hide_unlisted_rows(query, &wish);
	replacement->list_function = listed_kind;
	replacement->sums_pages = wish.parts == KLUSTER_NAMED_PARTS && (wish.as_ordinary || wish.names_relation);
	if (!wish.as_ordinary || !OidIsValid(listed_kind))
		return;
	replacement->kind_function = listed_kind;
	if (wish.parts == KLUSTER_NAMED_PARTS)
		replacement->children_function = find_function("listed_children", BOOLOID);
}

Query *
kluster_show_ordinary_tables(Query *query)
{
	Replacement replacement = {.queries = NIL};
	bool found = false;

	if (!creating_extension)
		(void) find_catalogs((Node *) query, &found);
	if (!found)
		return query;
	replacement.triggers_function = find_function("shown_triggers", BOOLOID);
	if (!kluster_shows_foreign_tables())
	{
		replacement.kind_function = find_function("shown_kind", CHAROID);
		replacement.pages_function = kluster_is_dump() ? InvalidOid : find_function("shown_pages", INT4OID);
		replacement.replaces_calls = true;
	}
	if (!kluster_shows_parts())
		show_whole_tables(query, &replacement);
	return castNode(Query, replace_columns((Node *) query, &replacement));
}

/* NULL unless a user has written the function in SQL. */
static char *
body_of(Oid function)
{
	HeapTuple row = function < FirstNormalObjectId || !IsTransactionState()
						? NULL
						: SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	char *body = NULL;
	bool is_null;

	if (row == NULL)
		return NULL;
	if (((Form_pg_proc) GETSTRUCT(row))->prolang == SQLlanguageId)
	{
		Datum tree = SysCacheGetAttr(PROCOID, row, Anum_pg_proc_prosqlbody, &is_null);

		body = TextDatumGetCString(is_null ? SysCacheGetAttr(PROCOID, row, Anum_pg_proc_prosrc, &is_null)
										   : tree);
	}
	ReleaseSysCache(row);
	return body;
}

/* In an analysed body. */
#define CALL_OF(function) ":funcid " CppAsString2(function) " "

bool
kluster_names_shown_catalog(Oid function)
{
	/* Outside of FROM, only functions that read no table are inlined. */
	static const char *const words[] = {"pg_get_indexdef",
										"pg_describe_object",
										"pg_identify_object",
										"pg_get_object_address",
										CALL_OF(F_PG_GET_INDEXDEF_OID),
										CALL_OF(F_PG_GET_INDEXDEF_OID_INT4_BOOL),
										CALL_OF(F_PG_DESCRIBE_OBJECT),
										CALL_OF(F_PG_IDENTIFY_OBJECT),
										CALL_OF(F_PG_IDENTIFY_OBJECT_AS_ADDRESS),
										CALL_OF(F_PG_GET_OBJECT_ADDRESS)};
	char *body = body_of(function);
	bool found = kluster_has_changed_body(function);

	if (body == NULL)
		return false;
	for (char *letter = body; *letter != '\0'; letter++)
		*letter = (char) pg_ascii_tolower((unsigned char) *letter);
	for (size_t i = 0; !found && i < lengthof(words); i++)
		found = strstr(body, words[i]) != NULL;
	pfree(body);
	return found;
}
