/*
 * list_wish.c: finds out whether a query on the catalogs wants to see the parts of distributed tables.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_partitioned_table.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "base/sibling_column.h"
#include "table/part.h"
#include "table/shown/list_wish.h"

typedef struct Search
{
	KlusterListWish *wish;
	const Query *query;
	bool selects; /* false in the output, and in conditions that leave out what they describe */
} Search;

/* The parts have the sizes and the counters, so a sum would be wrong without them. */
static bool
needs_parts(Oid function)
{
	return function == F_PG_PARTITION_TREE || function == F_PG_PARTITION_ROOT ||
		   function == F_PG_PARTITION_ANCESTORS || function == F_PG_RELATION_SIZE_REGCLASS ||
		   function == F_PG_RELATION_SIZE_REGCLASS_TEXT || function == F_PG_TABLE_SIZE ||
		   function == F_PG_INDEXES_SIZE || function == F_PG_TOTAL_RELATION_SIZE ||
		   function == F_PG_STAT_GET_LIVE_TUPLES;
}

static bool
can_be_name(Oid type)
{
	Oid base = getBaseType(type_is_array(type) ? get_element_type(type) : type);

	return base == NAMEOID || base == TEXTOID || base == VARCHAROID || base == REGCLASSOID || type == OIDOID;
}

/* Such as 'orders_p%', '_p[0-9]+' and '%_p0', or a piece to which the query appends the number. */
static bool
is_pattern_of_parts(const char *text)
{
	for (const char *rest = text; (rest = strstr(rest, "_p")) != NULL; rest++)
		if (rest[2] == '\0' || strchr("%[\\.", rest[2]) != NULL ||
			(isdigit((unsigned char) rest[2]) && (rest == text || strpbrk(text, "%\\") != NULL)))
			return true;
	return false;
}

static void
add_constant(const Search *search, Const *value)
{
	Oid output;
	bool is_long;
	char *text;

	if (value->consttype == OIDOID || value->consttype == REGCLASSOID)
	{
		if (OidIsValid(kluster_table_of_part(DatumGetObjectId(value->constvalue))))
			search->wish->names = list_append_unique(search->wish->names, value);
		return;
	}
	getTypeOutputInfo(value->consttype, &output, &is_long);
	text = OidOutputFunctionCall(output, value->constvalue);
	search->wish->all_parts |= search->selects && is_pattern_of_parts(text);
	if (strstr(text, "_p") != NULL)
		search->wish->names = list_append_unique(search->wish->names, value);
}

static bool
visit(Node *node, void *argument)
{
	Search search = *(Search *) argument;
	KlusterListWish *wish = search.wish;

	if (node == NULL)
		return false;
	if (IsA(node, RangeTblEntry))
	{
		Oid relid = castNode(RangeTblEntry, node)->relid;

		wish->all_parts |= relid == ForeignTableRelationId || (search.selects && relid == InheritsRelationId);
		wish->partition_keys |= relid == PartitionedRelationId;
		return false;
	}
	if (IsA(node, Query))
	{
		search.query = (Query *) node;
		return query_tree_walker((Query *) node, visit, &search,
								 QTW_EXAMINE_RTES_BEFORE | QTW_IGNORE_JOINALIASES);
	}
	if (IsA(node, Var))
	{
		const Var *column = (const Var *) node;

		wish->all_parts |= search.selects && column->varlevelsup == 0 &&
						   column->varattno == Anum_pg_class_relispartition &&
						   rt_fetch(column->varno, search.query->rtable)->relid == RelationRelationId;
	}
	else if (IsA(node, FuncExpr))
	{
		wish->all_parts |= needs_parts(castNode(FuncExpr, node)->funcid);
		wish->partition_keys |= castNode(FuncExpr, node)->funcid == F_PG_GET_PARTKEYDEF;
	}
	else if (IsA(node, Const) && !castNode(Const, node)->constisnull && can_be_name(exprType(node)))
		add_constant(&search, (Const *) node);
	else if (IsA(node, Param) && castNode(Param, node)->paramkind == PARAM_EXTERN &&
			 can_be_name(exprType(node)))
		wish->names = list_append_unique(wish->names, node);
	else if (IsA(node, TargetEntry) || is_notclause(node))
		search.selects = false;
	return expression_tree_walker(node, visit, &search);
}

void
kluster_add_list_wish(KlusterListWish *wish, Query *query)
{
	wish->names = list_copy(wish->names);
	(void) visit((Node *) query, &(Search){wish, NULL, true});
}

static Expr *
as_text(Expr *value)
{
	CoerceViaIO *cast = makeNode(CoerceViaIO);

	cast->arg = copyObject(value);
	if (exprType((Node *) value) == OIDOID)
		cast->arg = (Expr *) makeRelabelType(cast->arg, REGCLASSOID, -1, InvalidOid, COERCE_EXPLICIT_CAST);
	cast->resulttype = TEXTOID;
	cast->resultcollid = C_COLLATION_OID;
	cast->coerceformat = COERCE_EXPLICIT_CAST;
	return (Expr *) cast;
}

/* The name may be qualified, or in an array or a pattern. */
static Expr *
contains(Expr *value, Expr *name)
{
	FuncExpr *position = makeFuncExpr(F_STRPOS, INT4OID, list_make2(as_text(value), as_text(name)),
									  InvalidOid, C_COLLATION_OID, COERCE_EXPLICIT_CALL);

	return (Expr *) makeFuncExpr(F_BOOL_INT4, BOOLOID, list_make1(position), InvalidOid, InvalidOid,
								 COERCE_EXPLICIT_CAST);
}

static Expr *
wishes_name(const KlusterListWish *wish, Expr *name)
{
	BooleanTest *test = makeNode(BooleanTest);
	ListCell *cell;

	test->booltesttype = IS_TRUE;
	test->arg = (Expr *) makeBoolConst(wish->all_parts, false);
	foreach(cell, wish->all_parts ? NIL : wish->names)
		test->arg = make_orclause(list_make2(test->arg, contains(lfirst(cell), name)));
	return (Expr *) test;
}

Expr *
kluster_wishes_part(const KlusterListWish *wish, const Var *kind)
{
	Var *name = kluster_sibling_oid(kind, Anum_pg_class_relname);

	name->vartype = NAMEOID;
	name->varcollid = C_COLLATION_OID;
	return wishes_name(wish, (Expr *) name);
}

Expr *
kluster_wishes_part_with_oid(const KlusterListWish *wish, Expr *oid)
{
	/* The name without its schema and quotes. */
	Const *pattern =
		makeConst(TEXTOID, -1, C_COLLATION_OID, -1, CStringGetTextDatum("([^.\"]+)\"?$"), false, false);

	return wishes_name(wish, (Expr *) makeFuncExpr(F_SUBSTRING_TEXT_TEXT, TEXTOID,
												   list_make2(as_text(oid), pattern), C_COLLATION_OID,
												   C_COLLATION_OID, COERCE_EXPLICIT_CALL));
}
