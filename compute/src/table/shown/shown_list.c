/*
 * shown_list.c: lists of tables have each distributed table once, and none of its parts.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "fmgr.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "base/sibling_column.h"
#include "table/dump.h"
#include "table/part.h"
#include "table/shown/shown_list.h"

/* No relation of PostgreSQL has this kind. */
#define KIND_OF_PART '-'

bool
kluster_shows_parts(void)
{
	return kluster_is_dump() || kluster_shows_foreign_tables() || kluster_manages_parts();
}

PG_FUNCTION_INFO_V1(kluster_listed_kind);

Datum
kluster_listed_kind(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);
	char kind = PG_GETARG_CHAR(1);

	if (kluster_shows_parts())
		PG_RETURN_CHAR(kind);
	if (kind == RELKIND_PARTITIONED_TABLE && kluster_is_distributed(relid))
		PG_RETURN_CHAR(RELKIND_RELATION);
	PG_RETURN_CHAR(kind == RELKIND_RELATION && OidIsValid(kluster_table_of_part(relid)) ? KIND_OF_PART
																						: kind);
}

static bool
is_class_column(const Node *node, const Query *query, AttrNumber number)
{
	const Var *column = (const Var *) node;

	return IsA(node, Var) && column->varlevelsup == 0 && column->varattno == number &&
		   rt_fetch(column->varno, query->rtable)->relid == RelationRelationId;
}

static bool
selects_partitions(Node *node, void *query)
{
	if (node == NULL || is_notclause(node) || IsA(node, Query))
		return false;
	return is_class_column(node, query, Anum_pg_class_relispartition) ||
		   expression_tree_walker(node, selects_partitions, query);
}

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
names_part(const Const *value)
{
	const char *end;

	if (value->constisnull)
		return false;
	if (value->consttype == REGCLASSOID || value->consttype == OIDOID)
		return OidIsValid(kluster_table_of_part(DatumGetObjectId(value->constvalue)));
	if (value->consttype != NAMEOID && value->consttype != TEXTOID)
		return false;
	end = strrchr(value->consttype == NAMEOID ? NameStr(*DatumGetName(value->constvalue))
											  : TextDatumGetCString(value->constvalue),
				  '_');
	return end != NULL && end[1] == 'p' && end[2] != '\0' && end[2 + strspn(end + 2, "0123456789")] == '\0';
}

static bool
asks_for_parts(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (IsA(node, RangeTblEntry))
		return ((RangeTblEntry *) node)->relid == InheritsRelationId ||
			   ((RangeTblEntry *) node)->relid == ForeignTableRelationId;
	if (IsA(node, Query))
		return selects_partitions((Node *) ((Query *) node)->jointree, node) ||
			   query_tree_walker((Query *) node, asks_for_parts, context, QTW_EXAMINE_RTES_BEFORE);
	if (IsA(node, Const))
		return names_part((Const *) node);
	return (IsA(node, FuncExpr) && needs_parts(((FuncExpr *) node)->funcid)) ||
		   expression_tree_walker(node, asks_for_parts, context);
}

typedef struct Listing
{
	const Query *query;
	Oid function;
} Listing;

/* The place of relkind, if the node compares it with = or IN; otherwise NULL. */
static ListCell *
compared_kind(Node *node, const Query *query)
{
	bool is_list = IsA(node, ScalarArrayOpExpr);
	ListCell *cell;

	if ((!is_list && !IsA(node, OpExpr)) ||
		strcmp(get_opname(is_list ? ((ScalarArrayOpExpr *) node)->opno : ((OpExpr *) node)->opno), "=") != 0)
		return NULL;
	foreach(cell, is_list ? ((ScalarArrayOpExpr *) node)->args : ((OpExpr *) node)->args)
	{
		FuncExpr *cast = lfirst(cell);
		ListCell *place = IsA(cast, FuncExpr) && cast->funcid == F_TEXT_CHAR ? list_head(cast->args) : cell;

		if (is_class_column(lfirst(place), query, Anum_pg_class_relkind))
			return place;
	}
	return NULL;
}

static Expr *
with_kind(Node *comparison, const Query *query, void *kind)
{
	Node *copy = copyObject(comparison);

	lfirst(compared_kind(copy, query)) = kind;
	return (Expr *) copy;
}

/* CASE WHEN <true for 'r'> THEN <true for listed_kind(oid, relkind)> ELSE <as written> END */
static Node *
change_conditions(Node *node, void *argument)
{
	const Listing *listing = argument;
	ListCell *place = node == NULL ? NULL : compared_kind(node, listing->query);
	Var *kind;
	CaseExpr *choice;
	CaseWhen *when;

	/* A comparison of two columns may be the condition of a join, and must keep its form. */
	if (place == NULL || contain_var_clause((Node *) with_kind(node, listing->query, NULL)))
		return expression_tree_mutator(node, change_conditions, argument);
	kind = copyObject(lfirst_node(Var, place));
	when = makeNode(CaseWhen);
	when->expr =
		with_kind(node, listing->query,
				  makeConst(CHAROID, -1, InvalidOid, 1, CharGetDatum(RELKIND_RELATION), false, true));
	when->result = with_kind(node, listing->query,
							 makeFuncExpr(listing->function, CHAROID,
										  list_make2(kluster_sibling_oid(kind, Anum_pg_class_oid), kind),
										  InvalidOid, InvalidOid, COERCE_EXPLICIT_CALL));
	choice = makeNode(CaseExpr);
	choice->casetype = BOOLOID;
	choice->args = list_make1(when);
	choice->defresult = (Expr *) node;
	return (Node *) choice;
}

static bool
change_queries(Node *node, void *function)
{
	Query *query = (Query *) node;

	if (node == NULL || !IsA(node, Query))
		return expression_tree_walker(node, change_queries, function);
	query->jointree =
		(FromExpr *) change_conditions((Node *) query->jointree, &(Listing){query, *(Oid *) function});
	return query_tree_walker(query, change_queries, function, 0);
}

void
kluster_list_whole_tables(Query *query, Oid function)
{
	if (OidIsValid(function) && !asks_for_parts((Node *) query, NULL))
		(void) change_queries((Node *) query, &function);
}
