/*
 * dump.c: lets pg_dump write dumps that have the rows of sharded tables, and that any PostgreSQL can restore.
 *
 * pg_dump sees ordinary tables, as all clients do (shown_kind.c). The extension must not be in the dump. pg_dump has no
 * option for this before version 17, but it leaves out what belongs to PostgreSQL itself: schemas whose names begin with
 * "pg_", and extensions with low OIDs. So a dump gets such a name and such an OID in its results.
 *
 * The server does not learn the options of pg_dump, but the queries tell them. With --include-foreign-data=kluster it looks the
 * server up before it lists the tables. It lists the large objects only if it dumps the data of the whole database.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_extension.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/parse_func.h"
#include "parser/parsetree.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/fmgrprotos.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/plancache.h"
#include "utils/rls.h"

#include "base/compat.h"
#include "base/sibling_column.h"
#include "table/dump.h"
#include "table/keys/overflow.h"
#include "table/layer.h"
#include "table/layout/column_layout.h"
#include "table/part.h"
#include "table/partition_shard.h"
#include "table/shown/dumped_table.h"
#include "table/table_shape.h"

#define PROGRAM "pg_dump"

/* No extension of PostgreSQL has it. */
#define SHOWN_EXTENSION_OID 1

/* pg_dump sets it, so that nobody can replace a table by an object that runs code. Older minor versions lack it. */
#define RESTRICTION "restrict_nonsystem_relation_kind"

static bool show_foreign = false;

/* What the queries of this transaction have told. Behind a pooler, the next one can belong to another dump. */
static bool has_listed_tables = false;
static bool includes_foreign_data = false;

bool
kluster_is_dump(void)
{
	return application_name != NULL && strncmp(application_name, PROGRAM, strlen(PROGRAM)) == 0;
}

bool
kluster_restores_dump(void)
{
	return namespace_search_path[0] == '\0' && !check_function_bodies && !row_security;
}

/* Backups add words to the name. They need the shards of the tables, and read the rows themselves. */
static bool
is_backup(void)
{
	return application_name[strlen(PROGRAM)] == ' ';
}

bool
kluster_dumps_foreign_tables(void)
{
	return kluster_is_dump() && (show_foreign || includes_foreign_data || is_backup());
}

bool
kluster_shows_foreign_tables(void)
{
	return show_foreign || kluster_dumps_foreign_tables();
}

bool
kluster_has_sharded_tables(void)
{
	Relation catalog = table_open(ForeignTableRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	HeapTuple tuple;
	bool found = false;

	while (!found && HeapTupleIsValid(tuple = systable_getnext(scan)))
		found = kluster_is_sharded(((Form_pg_foreign_table) GETSTRUCT(tuple))->ftrelid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

/* Learns the options, and refuses those with which the dump would silently be wrong. */
static void
check_options(const char *text)
{
	if (strstr(text, "pg_foreign_table") != NULL)
		has_listed_tables = true;
	else if (!has_listed_tables && strstr(text, "pg_foreign_server") != NULL)
		includes_foreign_data = includes_foreign_data || strstr(text, "^(" KLUSTER_SERVER ")$") != NULL;
	else if (show_foreign && !includes_foreign_data && strstr(text, "pg_largeobject_metadata") != NULL &&
			 kluster_has_sharded_tables())
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("this dump would not contain the rows of tables on shards"),
						errhint("Add --include-foreign-data=kluster or --schema-only, or set "
								"kluster.show_foreign_tables to off.")));
}

static Const *
name_constant(const char *name)
{
	return makeConst(NAMEOID, -1, C_COLLATION_OID, NAMEDATALEN,
					 DirectFunctionCall1(namein, CStringGetDatum(name)), false, false);
}

static Const *
oid_constant(Oid value)
{
	return makeConst(OIDOID, -1, InvalidOid, sizeof(Oid), ObjectIdGetDatum(value), false, true);
}

/* CASE WHEN <another column of the same row> = <key> THEN <shown> ELSE <column> END */
static Expr *
replaced(Var *column, AttrNumber other, Oid key, Const *shown)
{
	CaseExpr *choice = makeNode(CaseExpr);
	CaseWhen *when = makeNode(CaseWhen);
	Var *tested = kluster_sibling_oid(column, other);

	when->expr = (Expr *) makeFuncExpr(F_OIDEQ, BOOLOID, list_make2(tested, oid_constant(key)), InvalidOid,
									   InvalidOid, COERCE_EXPLICIT_CALL);
	when->result = (Expr *) shown;
	choice->casetype = column->vartype;
	choice->casecollid = column->varcollid;
	choice->args = list_make1(when);
	choice->defresult = (Expr *) column;
	return (Expr *) choice;
}

static Expr *
shown_column(Var *column, Oid catalog, Oid extension)
{
	Oid schema = get_namespace_oid("kluster", true);
	AttrNumber number = column->varattno;
	Const *no_privileges = makeNullConst(ACLITEMARRAYOID, -1, InvalidOid);

	if (catalog == NamespaceRelationId && number == Anum_pg_namespace_nspname)
		return replaced(column, Anum_pg_namespace_oid, schema, name_constant("pg_kluster"));
	if ((catalog == ExtensionRelationId && number == Anum_pg_extension_oid) ||
		(catalog == DependRelationId && number == Anum_pg_depend_refobjid))
		return replaced(column, number, extension, oid_constant(SHOWN_EXTENSION_OID));
	/* pg_dump writes the privileges of PostgreSQL's own objects, if they were changed. */
	if (catalog == ProcedureRelationId && number == Anum_pg_proc_proacl)
		return replaced(column, Anum_pg_proc_pronamespace, schema, no_privileges);
	if (catalog == RelationRelationId && number == Anum_pg_class_relacl)
		return replaced(column, Anum_pg_class_relnamespace, schema, no_privileges);
	return (Expr *) column;
}

static void
hide_extension(Query *query)
{
	Oid extension = get_extension_oid("kluster", true);
	ListCell *cell;

	if (!OidIsValid(extension) || query->setOperations != NULL || query->groupClause != NIL)
		return;
	foreach(cell, query->targetList)
	{
		TargetEntry *entry = lfirst_node(TargetEntry, cell);
		Var *column = IsA(entry->expr, Var) ? (Var *) entry->expr : NULL;

		if (column != NULL)
			entry->expr = shown_column(column, rt_fetch(column->varno, query->rtable)->relid, extension);
	}
}

static Node *
without_element(Node *texts, const char *text)
{
	Const *element = makeConst(TEXTOID, -1, C_COLLATION_OID, -1, CStringGetTextDatum(text), false, false);

	return (Node *) makeFuncExpr(F_ARRAY_REMOVE, TEXTARRAYOID, list_make2(texts, element), C_COLLATION_OID,
								 C_COLLATION_OID, COERCE_EXPLICIT_CALL);
}

static void
add_choice(CaseExpr *choice, Oid test, Var *column, Const *value, Const *result)
{
	CaseWhen *when = makeNode(CaseWhen);

	when->expr = (Expr *) makeFuncExpr(test, BOOLOID, list_make2(copyObject(column), copyObject(value)),
									   InvalidOid, column->varcollid, COERCE_EXPLICIT_CALL);
	when->result = (Expr *) result;
	choice->args = lappend(choice->args, when);
}

static void
leave_out_for_kind(CaseExpr *choice, Var *parameters, char kind)
{
	Var *column = kluster_sibling_oid(parameters, Anum_pg_class_relkind);

	column->vartype = CHAROID;
	add_choice(choice, F_CHAREQ, column,
			   makeConst(CHAROID, -1, InvalidOid, 1, CharGetDatum(kind), false, true),
			   makeNullConst(TEXTARRAYOID, -1, C_COLLATION_OID));
}

/*
 * Foreign and partitioned tables cannot be created with storage parameters. Only a cluster accepts the shard for new partitions, unless
 * it was deleted. No function of the extension does this, because dumps are also made before ALTER EXTENSION UPDATE.
 */
static Node *
dumped_parameters(Var *column)
{
	CaseExpr *choice = makeNode(CaseExpr);
	ListCell *cell;

	choice->casetype = TEXTARRAYOID;
	choice->casecollid = column->varcollid;
	choice->defresult = (Expr *) column;
	foreach(cell, kluster_dumps_foreign_tables() ? kluster_partition_shards() : NIL)
	{
		const char *shard = strVal(lfirst(cell));
		Datum parameter = CStringGetTextDatum(psprintf(KLUSTER_SHARD_PARAMETER "%s", shard));
		ArrayType *array = construct_array(&parameter, 1, TEXTOID, -1, false, TYPALIGN_INT);
		Const *alone = makeConst(TEXTARRAYOID, -1, C_COLLATION_OID, -1, PointerGetDatum(array), false, false);

		if (strcmp(shard, "all") == 0 || kluster_shard_with_id(shard) != NULL)
			add_choice(choice, F_ARRAYCONTAINS, column, alone, alone);
	}
	leave_out_for_kind(choice, column, RELKIND_PARTITIONED_TABLE);
	if (kluster_dumps_foreign_tables())
		leave_out_for_kind(choice, column, RELKIND_FOREIGN_TABLE);
	return (Node *) choice;
}

PG_FUNCTION_INFO_V1(kluster_dumped_bounds);

Datum
kluster_dumped_bounds(PG_FUNCTION_ARGS)
{
	/* Backups restore the marks of parts themselves. */
	if (!kluster_is_dump() || is_backup() || !OidIsValid(kluster_table_of_part(PG_GETARG_OID(0))))
		return PG_GETARG_DATUM(1);
	return CStringGetTextDatum(psprintf("%s " KLUSTER_DUMPED_PART, TextDatumGetCString(PG_GETARG_DATUM(1))));
}

/* NULL unless it is format_type(..., atttypmod), which pg_dump writes into CREATE TABLE. */
static Node *
dumped_type(Node *node, const Query *query)
{
	Var *column = is_funcclause(node) && castNode(FuncExpr, node)->funcid == F_FORMAT_TYPE
					  ? lsecond(castNode(FuncExpr, node)->args)
					  : NULL;
	Var *number;

	if (column == NULL || !IsA(column, Var) || column->varattno != Anum_pg_attribute_atttypmod ||
		rt_fetch(column->varno, query->rtable)->relid != AttributeRelationId ||
		!OidIsValid(kluster_dumped_type_function()))
		return NULL;
	number = kluster_sibling_oid(column, Anum_pg_attribute_attnum);
	number->vartype = INT2OID;
	return (Node *) makeFuncExpr(kluster_dumped_type_function(), TEXTOID,
								 list_make3(kluster_sibling_oid(column, Anum_pg_attribute_attrelid), number,
											node),
								 exprCollation(node), exprCollation(node), COERCE_EXPLICIT_CALL);
}

/* Passes the parameters and the bounds of relations, and the types of columns, through the functions above. */
static Node *
as_dumped(Node *node, void *query)
{
	bool is_text = is_funcclause(node) && castNode(FuncExpr, node)->funcid == F_PG_GET_EXPR_PG_NODE_TREE_OID;
	Var *column = is_text ? linitial(castNode(FuncExpr, node)->args) : (Var *) node;
	Node *type = dumped_type(node, query);
	Oid function;

	if (type != NULL)
		return type;
	if (column == NULL || !IsA(column, Var) ||
		column->varattno != (is_text ? Anum_pg_class_relpartbound : Anum_pg_class_reloptions) ||
		rt_fetch(column->varno, ((Query *) query)->rtable)->relid != RelationRelationId)
		return expression_tree_mutator(node, as_dumped, query);
	if (!is_text)
		return dumped_parameters(column);
	function = LookupFuncName(list_make2(makeString("kluster"), makeString("dumped_bounds")), -1, NULL, true);
	if (!OidIsValid(function))
		return node;
	return (Node *) makeFuncExpr(function, exprType(node),
								 list_make2(kluster_sibling_oid(column, Anum_pg_class_oid), node),
								 exprCollation(node), exprCollation(node), COERCE_EXPLICIT_CALL);
}

typedef struct Nesting
{
	const Query *outermost;
	Index depth;
} Nesting;

static bool
is_outermost_column(const Var *column, const Nesting *nesting, Oid catalog, AttrNumber number)
{
	return column != NULL && column->varlevelsup == nesting->depth && column->varattno == number &&
		   rt_fetch(column->varno, nesting->outermost->rtable)->relid == catalog;
}

/* pg_dump reads the options of tables and columns in a subquery. */
static Node *
without_own_options(Node *node, void *argument)
{
	Nesting *nesting = argument;
	Var *column = node != NULL && IsA(node, Var) ? (Var *) node : NULL;
	ListCell *cell;

	if (node != NULL && IsA(node, Query))
	{
		Nesting inner = {nesting->outermost, nesting->depth + 1};

		return (Node *) query_tree_mutator((Query *) node, without_own_options, &inner, 0);
	}
	if (is_outermost_column(column, nesting, ForeignTableRelationId, Anum_pg_foreign_table_ftoptions))
	{
		for (int stamps = KLUSTER_NO_STAMPS; stamps <= KLUSTER_INDEXED_STAMPS; stamps++)
			node = without_element(node, psprintf(KLUSTER_STAMPS "=%d", stamps));
		return node;
	}
	if (!is_outermost_column(column, nesting, AttributeRelationId, Anum_pg_attribute_attfdwoptions))
		return expression_tree_mutator(node, without_own_options, argument);
	foreach(cell, kluster_overflow_options())
		node = without_element(node, lfirst(cell));
	for (int layout = 1; layout < KLUSTER_LAYOUTS; layout++)
		node = without_element(node, psprintf(KLUSTER_LAYOUT "=%d", layout));
	return without_element(node, KLUSTER_LAYERED_OPTION);
}

static void
hide_own_options(Query *query)
{
	Nesting nesting = {query, 0};

	if (query->commandType == CMD_SELECT && query->groupClause == NIL)
		query->targetList = (List *) without_own_options((Node *) query->targetList, &nesting);
}

/* Does the query read one sharded table, and none that inherits from it? Reading it runs no code of others as this role. */
static bool
reads_sharded_table(const Query *query)
{
	const RangeTblEntry *entry = list_length(query->rtable) == 1 ? linitial(query->rtable) : NULL;

	return entry != NULL && entry->rtekind == RTE_RELATION &&
		   (entry->inh ? kluster_is_dumped_whole(entry->relid) : kluster_is_sharded(entry->relid));
}

/* The queries of pg_dump for catalogs that show tables of the extension, and those of the extension for these tables. */
static bool
reads_large_objects(const char *text)
{
	return strncmp(text, "COPY", 4) != 0 && strstr(text, "_pg_dump_cursor") == NULL &&
		   (strstr(text, "pg_largeobject") != NULL || strstr(text, "pg_description") != NULL ||
			strstr(text, "pg_seclabels") != NULL || strstr(text, "kluster.large_object") != NULL);
}

int
kluster_begin_dump_plan(Query *query, const char *text)
{
	int level;

	if (text == NULL || !kluster_is_dump())
		return 0;
	if (!is_backup())
		check_options(text);
	if (query->commandType == CMD_SELECT && query->groupClause == NIL)
		query->targetList = (List *) as_dumped((Node *) query->targetList, query);
	if (strstr(text, "attfdwoptions") != NULL || strstr(text, "ftoptions") != NULL)
		hide_own_options(query);
	if (query->commandType != CMD_SELECT)
		return 0;
	if (!kluster_dumps_foreign_tables())
		hide_extension(query);
	level = NewGUCNestLevel();
	if ((reads_sharded_table(query) || reads_large_objects(text)) &&
		GetConfigOption(RESTRICTION, true, false) != NULL)
		(void) set_config_option(RESTRICTION, "view", PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE, true, 0,
								 false);
	return level;
}

void
kluster_end_dump_plan(int level)
{
	if (level != 0)
		AtEOXact_GUC(true, level);
}

void
kluster_forget_dump_options(void)
{
	has_listed_tables = false;
	includes_foreign_data = false;
}

static void
forget_plans(bool value, void *extra)
{
	ResetPlanCache();
}

void
kluster_dump_init(void)
{
	DefineCustomBoolVariable(
		"kluster.show_foreign_tables",
		"The catalogs show sharded tables as the foreign tables that they are to PostgreSQL.", NULL,
		&show_foreign, false, PGC_USERSET, 0, NULL, forget_plans, NULL);
}
