/*
 * shown_list.c: lists of tables have each distributed table once, and none of its parts.
 */
#include "postgres.h"

#include "catalog/index.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "fmgr.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "utils/fmgroids.h"

#include "base/sibling_column.h"
#include "table/dump.h"
#include "table/part.h"
#include "table/shown/list_wish.h"
#include "table/shown/shown_copy.h"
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
	if (kind == RELKIND_PARTITIONED_INDEX && kluster_is_distributed(IndexGetRelation(relid, true)))
		PG_RETURN_CHAR(RELKIND_INDEX);
	PG_RETURN_CHAR(kind == RELKIND_RELATION && OidIsValid(kluster_table_of_part(relid)) ? KIND_OF_PART
																						: kind);
}

/* One level of a query. */
typedef struct Listing
{
	Query *query;
	const struct Listing *outer;
	KlusterListWish wish;
	Oid function;
	List *conditions; /* on its own columns relkind, as they were written */
} Listing;

static Expr *
letter(char kind)
{
	return (Expr *) makeConst(CHAROID, -1, InvalidOid, 1, CharGetDatum(kind), false, true);
}

static Expr *
is_letter(Expr *value, char kind)
{
	return (Expr *) makeFuncExpr(F_CHAREQ, BOOLOID, list_make2(value, letter(kind)), InvalidOid, InvalidOid,
								 COERCE_EXPLICIT_CALL);
}

static Expr *
choice(Expr *condition, Expr *result, Expr *otherwise)
{
	CaseExpr *expression = makeNode(CaseExpr);
	CaseWhen *when = makeNode(CaseWhen);

	when->expr = condition;
	when->result = result;
	expression->casetype = exprType((Node *) result);
	expression->args = list_make1(when);
	expression->defresult = otherwise;
	return (Expr *) copyObject(expression);
}

static Expr *
but_not(Expr *condition, Expr *exception)
{
	return make_andclause(list_make2(condition, make_notclause(exception)));
}

static Expr *
listed(const Listing *listing, Var *kind)
{
	return (Expr *) makeFuncExpr(listing->function, CHAROID,
								 list_make2(kluster_sibling_oid(kind, Anum_pg_class_oid), kind), InvalidOid,
								 InvalidOid, COERCE_EXPLICIT_CALL);
}

static bool
reads_more_than_one(Node *node, void *argument)
{
	Var **column = argument;

	if (node == NULL)
		return false;
	if (!IsA(node, Var))
		return IsA(node, SubLink) || IsA(node, Aggref) || IsA(node, GroupingFunc) ||
			   expression_tree_walker(node, reads_more_than_one, argument);
	if (*column == NULL)
		*column = (Var *) node;
	return (*column)->vartype != CHAROID || !equal(*column, node);
}

/* NULL unless the node is a condition on one column of type "char". The condition of a join must keep its form. */
static Var *
tested_column(Node *node)
{
	Var *column = NULL;

	if (node == NULL ||
		!(IsA(node, OpExpr) || IsA(node, ScalarArrayOpExpr) || IsA(node, BoolExpr) || IsA(node, CaseExpr)))
		return NULL;
	return exprType(node) != BOOLOID || reads_more_than_one(node, &column) || contain_volatile_functions(node)
			   ? NULL
			   : column;
}

static Node *
with_kind(Node *node, void *kind)
{
	return node != NULL && IsA(node, Var) ? copyObject((Node *) kind)
										  : expression_tree_mutator(node, with_kind, kind);
}

static Expr *
accepts(Node *condition, Expr *kind)
{
	return (Expr *) with_kind(condition, kind);
}

static const Listing *
level_above(const Listing *listing, Index levels)
{
	return listing == NULL || levels == 0 ? listing : level_above(listing->outer, levels - 1);
}

static bool
is_kind(const Listing *listing, const Var *column)
{
	const Listing *level = level_above(listing, column->varlevelsup);

	return level != NULL && column->varattno == Anum_pg_class_relkind &&
		   rt_fetch(column->varno, level->query->rtable)->relid == RelationRelationId;
}

/* The planner reduces it to the written condition if that accepts neither tables nor indexes. */
static Expr *
listing_condition(const Listing *listing, Node *condition, Var *kind)
{
	Expr *written = (Expr *) condition;
	Expr *is_list = make_orclause(
		list_make2(accepts(condition, letter(RELKIND_RELATION)), accepts(condition, letter(RELKIND_INDEX))));
	Expr *for_part = make_andclause(list_make2(written, kluster_wishes_part(&listing->wish, kind)));
	Expr *for_other = make_orclause(list_make2(written, accepts(condition, listed(listing, kind))));

	/* A query about partitions uses relkind <> 'p' to tell them from their table. */
	if (listing->wish.all_parts)
		is_list = but_not(is_list, accepts(condition, letter(KIND_OF_PART)));
	return choice(is_list, choice(is_letter(listed(listing, kind), KIND_OF_PART), for_part, for_other),
				  written);
}

/* The output of a subquery, view or WITH query from which the column has pg_class.relkind; otherwise NULL. */
static TargetEntry *
source_of_kind(const Listing *listing, const Var *column)
{
	const Listing *level = level_above(listing, column->varlevelsup);
	RangeTblEntry *entry = level == NULL ? NULL : rt_fetch(column->varno, level->query->rtable);
	Listing inner = {.query = entry == NULL ? NULL : entry->subquery};
	TargetEntry *output;
	ListCell *cell;

	if (entry != NULL && entry->rtekind == RTE_CTE &&
		(level = level_above(level, entry->ctelevelsup)) != NULL)
		foreach(cell, level->query->cteList)
			if (strcmp(lfirst_node(CommonTableExpr, cell)->ctename, entry->ctename) == 0)
				inner.query = castNode(Query, lfirst_node(CommonTableExpr, cell)->ctequery);
	if (inner.query == NULL || inner.query->commandType != CMD_SELECT || inner.query->setOperations != NULL ||
		inner.query->groupingSets != NIL)
		return NULL;
	inner.outer = level;
	output = get_tle_by_resno(inner.query->targetList, column->varattno);
	if (output == NULL || !IsA(output->expr, Var))
		return NULL;
	return is_kind(&inner, (Var *) output->expr) ? output : source_of_kind(&inner, (Var *) output->expr);
}

/* The outer query has no OID for listed_kind(). So the subquery gives the listed kind, where this decides the condition. */
static void
change_source(const Listing *listing, Node *condition, TargetEntry *output)
{
	Var *kind = castNode(Var, output->expr);
	Expr *as_listed = accepts(condition, listed(listing, kind));
	Expr *as_stored = accepts(condition, output->expr);
	Expr *decides = choice(is_letter(listed(listing, kind), KIND_OF_PART),
						   but_not(but_not(as_stored, as_listed), kluster_wishes_part(&listing->wish, kind)),
						   but_not(as_listed, as_stored));

	output->expr = choice(but_not(decides, accepts(condition, letter(KIND_OF_PART))), listed(listing, kind),
						  output->expr);
}

static Node *
change_conditions(Node *node, void *argument)
{
	Listing *listing = argument;
	Var *column = tested_column(node);
	TargetEntry *source;

	if (column == NULL)
		return expression_tree_mutator(node, change_conditions, argument);
	if (is_kind(listing, column))
	{
		if (column->varlevelsup == 0)
			listing->conditions = lappend(listing->conditions, node);
		return (Node *) listing_condition(listing, node, column);
	}
	source = source_of_kind(listing, column);
	if (source != NULL)
		change_source(listing, node, source);
	return node;
}

/* A table that is listed as an ordinary one has this kind in the output too. Otherwise the reader of the list might skip it. */
static Node *
change_output(Node *node, void *argument)
{
	const Listing *listing = argument;
	Expr *kind = (Expr *) node;
	ListCell *cell;

	if (node == NULL || !IsA(node, Var))
		return expression_tree_mutator(node, change_output, argument);
	foreach(cell, listing->conditions)
	{
		Expr *is_list;

		if (!equal(tested_column(lfirst(cell)), node))
			continue;
		is_list = accepts(lfirst(cell), letter(RELKIND_RELATION));
		if (listing->wish.all_parts || listing->wish.partition_keys)
			is_list = but_not(is_list, accepts(lfirst(cell), letter(RELKIND_PARTITIONED_TABLE)));
		kind =
			choice(make_andclause(list_make2(is_list, is_letter((Expr *) node, RELKIND_PARTITIONED_TABLE))),
				   listed(listing, (Var *) node), kind);
	}
	return (Node *) kind;
}

static bool
change_queries(Node *node, void *outer)
{
	Query *query = (Query *) node;
	Listing listing = *(Listing *) outer;

	if (node == NULL || !IsA(node, Query))
		return expression_tree_walker(node, change_queries, outer);
	listing.outer = listing.query == NULL ? NULL : outer;
	listing.query = query;
	listing.conditions = NIL;
	kluster_add_list_wish(&listing.wish, query);
	if (!kluster_shows_parts())
		kluster_hide_copies_for_parts(query, &listing.wish, listing.function);
	query->jointree = (FromExpr *) change_conditions((Node *) query->jointree, &listing);
	if (listing.conditions != NIL && query->commandType == CMD_SELECT)
	{
		query->targetList = (List *) change_output((Node *) query->targetList, &listing);
		query->havingQual = change_output(query->havingQual, &listing);
	}
	return query_tree_walker(query, change_queries, &listing, 0);
}

void
kluster_list_whole_tables(Query *query, Oid function)
{
	if (OidIsValid(function))
		(void) change_queries((Node *) query, &(Listing){.function = function});
}
