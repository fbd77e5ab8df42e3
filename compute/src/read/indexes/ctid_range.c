/* ctid_range.c: conditions by which tools read a table in ranges of pages. */
#include "postgres.h"

#include "access/sysattr.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_operator.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "read/indexes/ctid_range.h"
#include "read/relation.h"
#include "read/row_identity.h"
#include "read/system_column.h"
#include "table/table_shape.h"

typedef struct Bound
{
	ListCell *column; /* among the operands */
	Node *value;
	bool is_upper;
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
		if (IsA(column, Var) && column->varattno == SelfItemPointerAttributeNumber &&
			column->varlevelsup == 0)
			return !varies(bound->value, NULL) && !contain_volatile_functions(bound->value);
	}
	return false;
}

/* One table without row numbers decides for a whole hierarchy, so that all ranges agree. */
static bool
lacks_ctid(const RangeTblEntry *entry)
{
	ListCell *cell;

	if (entry->rtekind != RTE_RELATION)
		return false;
	foreach(cell, entry->inh ? find_all_inheritors(entry->relid, AccessShareLock, NULL)
							 : list_make1_oid(entry->relid))
		if (kluster_is_sharded(lfirst_oid(cell)) && kluster_table(lfirst_oid(cell))->row_column == NULL)
			return true;
	return false;
}

/* Such a bound means certain rows, and not a share of the table. */
static bool
divides_first_page(const Node *value)
{
	const Const *constant = (const Const *) value;
	uint64 number = IsA(value, Const) && !constant->constisnull
						? kluster_row_number((ItemPointer) DatumGetPointer(constant->constvalue))
						: 0;

	return number > FirstOffsetNumber && number < MaxHeapTuplesPerPage;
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
			   !query->hasModifyingCTE && query_tree_walker(query, place_rows, query, 0);
	}
	if (read_bound(node, &bound) && !divides_first_page(bound.value) &&
		lacks_ctid(rt_fetch(lfirst_node(Var, bound.column)->varno, ((Query *) around)->rtable)))
	{
		ItemPointer place = palloc(sizeof(ItemPointerData));

		/* Not the first place, so that a range which ends there is not taken for the whole table. */
		ItemPointerSet(place, 0, FirstOffsetNumber + 1);
		lfirst(bound.column) =
			makeConst(TIDOID, -1, InvalidOid, sizeof(*place), PointerGetDatum(place), false, false);
	}
	return expression_tree_walker(node, place_rows, around);
}

void
kluster_place_rows_in_first_page(Query *query)
{
	(void) place_rows((Node *) query, NULL);
}

static Expr *
call(Oid function, List *arguments)
{
	return (Expr *) makeFuncExpr(function, get_func_rettype(function), arguments, InvalidOid, C_COLLATION_OID,
								 COERCE_EXPLICIT_CALL);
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

		if (!read_bound(lfirst(cell), &bound) || lfirst_node(Var, bound.column)->varno != rel->relid)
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
