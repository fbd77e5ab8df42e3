/* ctid_range.c: conditions by which tools read a table in ranges of pages. */
#include "postgres.h"

#include "access/sysattr.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_operator.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parse_func.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "base/sibling_column.h"
#include "read/indexes/ctid_range.h"
#include "read/relation.h"
#include "read/row_identity.h"
#include "read/system_column.h"
#include "table/shown/shown_function.h"
#include "table/table_shape.h"

typedef struct Bound
{
	ListCell *column; /* among the operands */
	Node *value;
	bool is_upper;
	bool is_behind; /* the border is behind the row at this value, and not before it */
} Bound;

static bool
varies(Node *node, void *context)
{
	if (node != NULL && IsA(node, Param))
		return castNode(Param, node)->paramkind != PARAM_EXTERN;
	return node != NULL && (IsA(node, Var) || IsA(node, SubLink) || IsA(node, SubPlan) ||
							expression_tree_walker(node, varies, NULL));
}

static bool
has_ctid(Node *node, void *context)
{
	if (node != NULL && IsA(node, Var))
		return castNode(Var, node)->varattno == SelfItemPointerAttributeNumber;
	return expression_tree_walker(node, has_ctid, NULL);
}

static bool
read_bound(Node *condition, Bound *bound)
{
	Oid operator= IsA(condition, OpExpr) ? castNode(OpExpr, condition)->opno : InvalidOid;
	bool is_less = operator== TIDLessOperator || operator== TIDLessEqOperator;

	if (!is_less && operator!= TIDGreaterOperator && operator!= TIDGreaterEqOperator)
		return false;
	for (int side = 0; side < 2; side++)
	{
		List *operands = castNode(OpExpr, condition)->args;
		const Var *column = list_nth(operands, side);

		*bound = (Bound){list_nth_cell(operands, side), list_nth(operands, 1 - side), is_less == (side == 0)};
		bound->is_behind =
			bound->is_upper == (operator== TIDLessEqOperator || operator== TIDGreaterEqOperator);
		if (IsA(column, Var) && column->varattno == SelfItemPointerAttributeNumber &&
			column->varlevelsup == 0)
			return !has_ctid(bound->value, NULL) && !contain_volatile_functions(bound->value);
	}
	return false;
}

/* One table without row numbers decides for a whole hierarchy, so that all ranges agree. */
static Oid
table_without_ctid(const RangeTblEntry *entry)
{
	ListCell *cell;

	if (entry->rtekind != RTE_RELATION)
		return InvalidOid;
	foreach(cell, entry->inh ? find_all_inheritors(entry->relid, AccessShareLock, NULL)
							 : list_make1_oid(entry->relid))
		if (kluster_is_sharded(lfirst_oid(cell)) && kluster_table(lfirst_oid(cell))->row_column == NULL)
			return lfirst_oid(cell);
	return InvalidOid;
}

/* A border inside the first page means certain rows, and not a share of the table. */
static void
check_border(Oid relid, Datum value, bool is_behind)
{
	ItemPointer border = (ItemPointer) DatumGetPointer(value);
	int rows_before = ItemPointerGetOffsetNumberNoCheck(border) - !is_behind;

	if (ItemPointerGetBlockNumberNoCheck(border) == 0 && rows_before > 0 &&
		rows_before < MaxHeapTuplesPerPage)
		kluster_refuse_system_column(relid, SelfItemPointerAttributeNumber);
}

PG_FUNCTION_INFO_V1(kluster_checked_border);

Datum
kluster_checked_border(PG_FUNCTION_ARGS)
{
	if (kluster_is_sharded(PG_GETARG_OID(0)))
		check_border(PG_GETARG_OID(0), PG_GETARG_DATUM(1), PG_GETARG_BOOL(2));
	PG_RETURN_DATUM(PG_GETARG_DATUM(1));
}

static Expr *
call(Oid function, List *arguments)
{
	return (Expr *) makeFuncExpr(function, get_func_rettype(function), arguments, InvalidOid, C_COLLATION_OID,
								 COERCE_EXPLICIT_CALL);
}

/* The value, which is checked as soon as it is known. */
static Node *
checked_value(Oid relid, const Bound *bound)
{
	Oid types[] = {OIDOID, TIDOID, BOOLOID};
	Const *table = makeConst(OIDOID, -1, InvalidOid, sizeof(Oid), ObjectIdGetDatum(relid), false, true);
	Oid function;

	if (IsA(bound->value, Const) && !castNode(Const, bound->value)->constisnull)
	{
		check_border(relid, castNode(Const, bound->value)->constvalue, bound->is_behind);
		return bound->value;
	}
	function = LookupFuncName(list_make2(makeString("kluster"), makeString("checked_border")),
							  lengthof(types), types, true);
	/* The database still has an earlier version of the extension. */
	if (!OidIsValid(function))
		kluster_refuse_system_column(relid, SelfItemPointerAttributeNumber);
	return (Node *) call(function, list_make3(table, bound->value, makeBoolConst(bound->is_behind, false)));
}

static bool
has_outer_join(const Query *query)
{
	const ListCell *cell;

	foreach(cell, query->rtable)
		if (lfirst_node(RangeTblEntry, cell)->rtekind == RTE_JOIN &&
			IS_OUTER_JOIN(lfirst_node(RangeTblEntry, cell)->jointype))
			return true;
	return false;
}

/* CASE WHEN tableoid IS NOT NULL THEN '(0,1)' END, or only the constant if there always is a row. */
static Expr *
first_place(const Query *query, const Var *column)
{
	ItemPointer place = palloc(sizeof(ItemPointerData));
	NullTest *exists = makeNode(NullTest);
	CaseWhen *when = makeNode(CaseWhen);
	CaseExpr *choice = makeNode(CaseExpr);

	ItemPointerSet(place, 0, FirstOffsetNumber);
	exists->arg = (Expr *) kluster_sibling_oid(column, TableOidAttributeNumber);
	exists->nulltesttype = IS_NOT_NULL;
	when->expr = (Expr *) exists;
	when->result =
		(Expr *) makeConst(TIDOID, -1, InvalidOid, sizeof(*place), PointerGetDatum(place), false, false);
	choice->casetype = TIDOID;
	choice->args = list_make1(when);
	choice->defresult = (Expr *) makeNullConst(TIDOID, -1, InvalidOid);
	return has_outer_join(query) ? (Expr *) choice : when->result;
}

static void
replace_operands(const Query *query, OpExpr *condition, const Bound *bound)
{
	const Var *column = lfirst_node(Var, bound->column);
	Oid relid = table_without_ctid(rt_fetch(column->varno, query->rtable));
	ListCell *cell;

	foreach(cell, OidIsValid(relid) ? condition->args : NIL)
		lfirst(cell) =
			cell == bound->column ? (Node *) first_place(query, column) : checked_value(relid, bound);
}

static bool
is_bound(Node *node)
{
	return read_bound(node, &(Bound){NULL});
}

static bool
place_rows(Node *node, void *around)
{
	Bound bound;

	if (node == NULL)
		return false;
	if (IsA(node, Query))
	{
		Query *query = castNode(Query, node);

		return (query->commandType == CMD_SELECT || query->commandType == CMD_INSERT) &&
			   !query->hasModifyingCTE &&
			   query_tree_walker(query, place_rows, query, QTW_EXAMINE_RTES_BEFORE);
	}
	if (IsA(node, RangeTblEntry))
	{
		kluster_examine_body(castNode(RangeTblEntry, node), is_bound);
		return false;
	}
	if (read_bound(node, &bound))
		replace_operands(around, castNode(OpExpr, node), &bound);
	return expression_tree_walker(node, place_rows, around);
}

void
kluster_place_rows_in_first_page(Query *query)
{
	(void) place_rows((Node *) query, NULL);
}

static Expr *
with_number(Oid function, Expr *left, int64 right)
{
	return call(function, list_make2(left, makeConst(INT8OID, -1, InvalidOid, sizeof(int64),
													 Int64GetDatum(right), false, FLOAT8PASSBYVAL)));
}

/* PostgreSQL has no function for the page of a tid, so this takes the first digits of its text. */
static Expr *
page_of(Node *tid)
{
	CoerceViaIO *as_text = makeNode(CoerceViaIO);
	CoerceViaIO *page = makeNode(CoerceViaIO);
	Const *digits = makeConst(TEXTOID, -1, C_COLLATION_OID, -1, CStringGetTextDatum("[0-9]+"), false, false);

	as_text->arg = (Expr *) copyObject(tid);
	as_text->resulttype = TEXTOID;
	page->arg = call(F_SUBSTRING_TEXT_TEXT, list_make2(as_text, digits));
	page->resulttype = INT8OID;
	return (Expr *) page;
}

List *
kluster_row_number_bounds(PlannerInfo *root, RelOptInfo *rel, const List *conditions)
{
	List *bounds = NIL;
	const ListCell *cell;

	foreach(cell, kluster_rel(rel)->table->row_column != NULL ? conditions : NIL)
	{
		Expr *column;
		Expr *limit;
		Bound bound;

		if (!read_bound(lfirst(cell), &bound) || varies(bound.value, NULL) ||
			lfirst_node(Var, bound.column)->varno != rel->relid)
			continue;
		column = (Expr *) makeVar(rel->relid, SelfItemPointerAttributeNumber, INT8OID, -1, InvalidOid, 0);
		limit = with_number(F_INT8MUL, with_number(F_INT8PL, page_of(bound.value), bound.is_upper),
							KLUSTER_ROWS_OF_CTID_PAGE);
		limit = with_number(F_INT8DIV, limit,
							kluster_ctid_spacing(planner_rt_fetch(rel->relid, root)->relid).step);
		limit = (Expr *) eval_const_expressions(root, (Node *) with_number(F_INT8PL, limit,
																		   bound.is_upper ? 1 : -1));
		bounds =
			lappend(bounds, make_opclause(Int8LessOperator, BOOLOID, false, bound.is_upper ? column : limit,
										  bound.is_upper ? limit : column, InvalidOid, InvalidOid));
	}
	return bounds;
}
