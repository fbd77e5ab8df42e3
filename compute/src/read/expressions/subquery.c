/*
 * subquery.c: decides which subqueries a shard runs within a condition, and writes them.
 */
#include "postgres.h"

#include <ctype.h>

#include "access/htup_details.h"
#include "access/sysattr.h"
#include "access/transam.h"
#include "catalog/pg_index.h"
#include "foreign/fdwapi.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/quote.h"
#include "read/expressions/subquery.h"
#include "read/scan.h"
#include "read/shippable.h"

/* The most work for each outer row, in the planner's unit: about 100 rows by an index. Lookups read more rows only once. */
#define SMALL_RUN 1.5

/* The most work of a subquery without outer columns if several statements may repeat it, as those of partitions or lookups. */
#define SMALL_SET 100.0

/* MySQL keeps the rows of IN in an index only if they are short. Otherwise it runs the subquery for each row. */
#define SHORT_TEXT 190
/* MySQL nests at most 63 queries. This counts also those beside each other, and leaves room for what lookups put around them. */
#define MOST_QUERIES 30

/* The statement of a subquery. */
typedef struct Statement
{
	const SubPlan *call;
	const ForeignScan *scan;
	const char *sql;
	List *text; /* query_text.h */
} Statement;

/* The items of `text`. */
enum
{
	SQL,
	OFFSETS,
	HOLES,
	TYPES,
	TYPMODS,
	LENGTHS
};

static int
item_of(const ForeignScan *scan, KlusterScanItem item)
{
	return intVal(list_nth(scan->fdw_private, item));
}

static bool
has_clause(const char *sql, const char *clause)
{
	return *kluster_find_outside(sql, clause) != '\0';
}

static int
queries_in(const char *sql)
{
	int count = 0;

	for (; (sql = strstr(sql, "SELECT ")) != NULL; sql++)
		count++;
	return count;
}

/* False unless the plan is one plain statement. MySQL ignores the settings that a subquery asks for. */
static bool
statement_of(PlannerInfo *root, const SubPlan *call, Statement *statement)
{
	const Plan *plan = planner_subplan_get_plan(root, call);
	const ForeignScan *scan;

	if (IsA(plan, Material) && plan->initPlan == NIL)
		plan = outerPlan(plan);
	scan = (const ForeignScan *) plan;
	if (!IsA(plan, ForeignScan) || plan->qual != NIL || plan->initPlan != NIL || outerPlan(plan) != NULL ||
		GetFdwRoutineByServerId(scan->fs_server)->IterateForeignScan != kluster_iterate_scan)
		return false;
	*statement = (Statement){call, scan, NULL, list_nth(scan->fdw_private, KLUSTER_SCAN_TEXT)};
	statement->sql = strVal(list_nth(statement->text, SQL));
	return item_of(scan, KLUSTER_SCAN_LOCKS) == 0 && item_of(scan, KLUSTER_SCAN_SEARCHES) == 0 &&
		   list_nth(scan->fdw_private, KLUSTER_SCAN_CANDIDATES) == NIL &&
		   list_nth(scan->fdw_private, KLUSTER_SCAN_PORTIONS) == NIL &&
		   strstr(statement->sql, "SET_VAR(") == NULL && queries_in(statement->sql) <= MOST_QUERIES;
}

static Cost
work_of(const Statement *statement)
{
	Path round_trip;
	const Plan *plan = &statement->scan->scan.plan;

	kluster_cost(&round_trip, 0, 0);
	return plan->total_cost - Min(plan->startup_cost, round_trip.startup_cost);
}

static bool
is_correlated(const Statement *statement)
{
	return statement->call->parParam != NIL;
}

/* Has the table another condition than an equality for a column of the index? */
static bool
has_range(const RelOptInfo *rel, Oid relid, Oid index)
{
	Bitmapset *columns = NULL;
	HeapTuple tuple = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(index));
	Form_pg_index form;
	bool found = false;
	ListCell *cell;

	if (!HeapTupleIsValid(tuple))
		return true;
	form = (Form_pg_index) GETSTRUCT(tuple);
	foreach(cell, form->indrelid == relid ? rel->baserestrictinfo : NIL)
		if (lfirst_node(RestrictInfo, cell)->mergeopfamilies == NIL)
			pull_varattnos((Node *) lfirst_node(RestrictInfo, cell)->clause, rel->relid, &columns);
	for (int i = 0; i < form->indnkeyatts; i++)
		found = found || bms_is_member(form->indkey.values[i] - FirstLowInvalidHeapAttributeNumber, columns);
	ReleaseSysCache(tuple);
	return found;
}

/* With outer columns, MySQL searches an index only by equalities. It would read more rows than the costs count for a range. */
static bool
is_small_run(PlannerInfo *root, const Statement *statement)
{
	PlannerInfo *inner = list_nth(root->glob->subroots, statement->call->plan_id - 1);
	ListCell *cell;

	for (int table = -1; (table = bms_next_member(statement->scan->fs_relids, table)) >= 0;)
	{
		const RangeTblEntry *entry = planner_rt_fetch(table, inner);

		if (entry->rtekind != RTE_RELATION)
			continue;
		if (entry->inh)
			return false;
		foreach(cell, list_nth(statement->scan->fdw_private, KLUSTER_SCAN_INDEXES))
			if (has_range(inner->simple_rel_array[table], entry->relid, lfirst_oid(cell)))
				return false;
	}
	return work_of(statement) <= SMALL_RUN;
}

static Node *
with_outer_row(Node *node, void *context)
{
	const SubPlan *call = context;
	const ListCell *cell;

	if (node == NULL)
		return NULL;
	foreach(cell, IsA(node, Param) && ((Param *) node)->paramkind == PARAM_EXEC ? call->parParam : NIL)
		if (lfirst_int(cell) == ((Param *) node)->paramid)
			return copyObject(list_nth(call->args, foreach_current_index(cell)));
	return expression_tree_mutator(node, with_outer_row, context);
}

/* The value of a hole with the columns of the outer row; NULL if it has none of them. */
static Expr *
outer_value(const Statement *statement, int hole)
{
	Node *value = list_nth(statement->scan->fdw_exprs, hole);
	Node *replaced = with_outer_row(value, unconstify(SubPlan *, statement->call));

	return equal(value, replaced) ? NULL : (Expr *) replaced;
}

/* An aggregate of nothing but outer columns would belong to the outer query, so they may only be in FROM and WHERE. */
static bool
may_have_column(const Statement *statement, int hole)
{
	const char *at = statement->sql + list_nth_int(list_nth(statement->text, OFFSETS), hole);

	return list_nth_int(list_nth(statement->text, HOLES), hole) == KLUSTER_HOLE_COMPARAND &&
		   at > kluster_find_outside(statement->sql, " FROM ") &&
		   at <= kluster_find_outside(statement->sql, " GROUP BY ") &&
		   at <= kluster_find_outside(statement->sql, " ORDER BY ");
}

/* Is it written like a value of its type? */
static bool
is_ordinary(const KlusterTerm *term)
{
	return term->form != KLUSTER_OPAQUE && !term->is_counted && !term->is_only_compared &&
		   (!term->may_be_infinite || kluster_is_moment(term->form));
}

/* `length`: for which the hole would write a value (query_text.h). */
static bool
fits_length(const KlusterTerm *term, int length)
{
	return term->nan_digits == length ||
		   (term->form == KLUSTER_DECIMAL && term->nan_digits == 0 && term->most <= pow(10, length - 1));
}

static bool
add_outer_values(const KlusterScope *scope, const Statement *statement, KlusterTerm *term)
{
	for (int hole = 0; hole < list_length(list_nth(statement->text, OFFSETS)); hole++)
	{
		Expr *value = outer_value(statement, hole);
		KlusterTerm operand;

		if (value != NULL && (!may_have_column(statement, hole) ||
							  !kluster_add_operand(scope, term, value, &operand) || !is_ordinary(&operand) ||
							  !fits_length(&operand, list_nth_int(list_nth(statement->text, LENGTHS), hole))))
			return false;
	}
	return true;
}

/* False unless the only field of the statement is the result of the subquery. */
static bool
result_of(const Statement *statement, KlusterTerm *result)
{
	const ForeignScan *scan = statement->scan;
	KlusterScope inner = {.own = scan->fs_relids};
	List *fields = list_nth(scan->fdw_private, KLUSTER_SCAN_ATTRIBUTES);
	Expr *target;

	if (scan->scan.plan.targetlist == NIL || list_length(fields) != 1 ||
		kluster_find_outside(statement->sql, " AS ") < kluster_find_outside(statement->sql, " FROM "))
		return false;
	target = linitial_node(TargetEntry, scan->scan.plan.targetlist)->expr;
	if (scan->scan.scanrelid != 0 ? !IsA(target, Var) || ((Var *) target)->varattno != linitial_int(fields)
								  : !equal(target, linitial_node(TargetEntry, scan->fdw_scan_tlist)->expr))
		return false;
	return kluster_term(&inner, target, result) && is_ordinary(result) && !result->has_scales;
}

/* For IN and NOT IN: the value that is searched. NULL for other comparisons. */
static Expr *
searched_value(const SubPlan *call)
{
	const OpExpr *test = (const OpExpr *) call->testexpr;
	const Expr *result;

	if (!IsA(test, OpExpr) || list_length(test->args) != 2 || test->opno >= FirstGenbkiObjectId ||
		strcmp(get_opname(test->opno), call->subLinkType == ANY_SUBLINK ? "=" : "<>") != 0 ||
		(OidIsValid(test->inputcollid) && !get_collation_isdeterministic(test->inputcollid)))
		return NULL;
	result = lsecond(test->args);
	if (IsA(result, RelabelType) && ((const RelabelType *) result)->resulttype == TEXTOID)
		result = ((const RelabelType *) result)->arg;
	return IsA(result, Param) && ((const Param *) result)->paramid == linitial_int(call->paramIds)
			   ? linitial(test->args)
			   : NULL;
}

/* MySQL converts the searched value to the type of the rows. */
static bool
search_term(const KlusterScope *scope, const Statement *statement, KlusterTerm *term)
{
	Expr *searched = searched_value(statement->call);
	KlusterTerm value;
	KlusterTerm rows;

	if (searched == NULL || is_correlated(statement) || has_clause(statement->sql, " LIMIT ") ||
		!kluster_add_operand(scope, term, searched, &value) || !is_ordinary(&value) ||
		!result_of(statement, &rows) || value.form != rows.form || value.scale != rows.scale ||
		(!fits_length(&value, rows.nan_digits) && !fits_length(&rows, value.nan_digits)))
		return false;
	if (rows.form == KLUSTER_TEXT || rows.form == KLUSTER_PADDED)
		return rows.most <= SHORT_TEXT;
	return rows.form == KLUSTER_INTEGER || rows.form == KLUSTER_DECIMAL || rows.form == KLUSTER_DATE ||
		   rows.form == KLUSTER_UUID;
}

static bool
statement_term(const KlusterScope *scope, const Statement *statement, KlusterTerm *term)
{
	KlusterTerm result;

	term->form = KLUSTER_BOOLEAN;
	term->may_fail = true;
	if ((is_correlated(statement) && !is_small_run(scope->root, statement)) ||
		!add_outer_values(scope, statement, term))
		return false;
	switch (statement->call->subLinkType)
	{
		case EXISTS_SUBLINK:
			return true;
		case ANY_SUBLINK:
		case ALL_SUBLINK:
			return search_term(scope, statement, term);
		case EXPR_SUBLINK:
			if (!result_of(statement, &result))
				return false;
			kluster_take_values(term, &result);
			return true;
		default:
			return false;
	}
}

/* Of the two plans for EXISTS, the second is an IN without outer columns. It is better if it has few rows. */
static bool
choose_statement(const KlusterScope *scope, Expr *expression, Statement *statement)
{
	const List *calls;
	KlusterTerm term = {0};

	if (IsA(expression, SubPlan))
		return statement_of(scope->root, (SubPlan *) expression, statement);
	calls = castNode(AlternativeSubPlan, expression)->subplans;
	if (statement_of(scope->root, llast(calls), statement) && work_of(statement) <= SMALL_SET &&
		statement_term(scope, statement, &term))
		return true;
	return statement_of(scope->root, linitial(calls), statement);
}

bool
kluster_subquery_term(const KlusterScope *scope, Expr *expression, KlusterTerm *term)
{
	Statement statement;

	return scope->root != NULL && choose_statement(scope, expression, &statement) &&
		   statement_term(scope, &statement, term);
}

typedef struct Place
{
	KlusterScope scope;
	uint32 shard;
	bool is_one_statement;
} Place;

static bool
has_unfit_subquery(Node *node, void *context)
{
	const Place *place = context;
	Statement statement;
	uint32 shard;

	if (node == NULL)
		return false;
	if (!IsA(node, SubPlan) && !IsA(node, AlternativeSubPlan))
		return expression_tree_walker(node, has_unfit_subquery, context);
	if (!choose_statement(&place->scope, (Expr *) node, &statement))
		return true;
	shard = (uint32) item_of(statement.scan, KLUSTER_SCAN_SHARD);
	return (shard != KLUSTER_ALL_SHARDS && shard != place->shard) ||
		   (!place->is_one_statement && work_of(&statement) > SMALL_SET) ||
		   has_unfit_subquery(statement.call->testexpr, context) ||
		   has_unfit_subquery((Node *) statement.call->args, context);
}

/* Rows that are locked or changed are checked again, by the plan of the subquery. */
static bool
only_reads(const PlannerInfo *root)
{
	for (; root != NULL; root = root->parent_root)
		if (root->parse->commandType != CMD_SELECT || root->parse->hasModifyingCTE ||
			root->parse->rowMarks != NIL)
			return false;
	return true;
}

/* A subquery can fail, so the shard must also check all conditions that may be there to keep rows from it. */
List *
kluster_sent_subqueries(PlannerInfo *root, RelOptInfo *rel, uint32 shard)
{
	List *sent = root->glob->subplans == NIL ? NIL : kluster_with_subqueries(rel);
	Place place = {{.own = rel->relids, .root = root}, shard};
	ListCell *cell;

	if (sent == NIL || !only_reads(root) || kluster_is_correlated(root))
		return NIL;
	place.is_one_statement = bms_equal(rel->relids, root->all_baserels);
	foreach(cell, rel->baserestrictinfo)
	{
		RestrictInfo *condition = lfirst_node(RestrictInfo, cell);
		KlusterTerm term;

		if (condition->pseudoconstant)
			continue;
		if (!kluster_term(&place.scope, condition->clause, &term) ||
			!kluster_may_compute_early(root, rel->relids, condition->clause))
			return NIL;
		if (list_member_ptr(sent, condition) ? condition->security_level > rel->baserestrict_min_security ||
												   has_unfit_subquery((Node *) condition->clause, &place)
											 : term.may_fail)
			return NIL;
	}
	return sent;
}

static bool
is_word(char character)
{
	return isalnum((unsigned char) character) || character == '_';
}

/* Both statements call their tables r1, r2 and so on. */
static void
append_renamed(StringInfo out, const Statement *statement, const char *at, const char *end)
{
	while (at < end)
	{
		const char *next = *at == '\'' || *at == '`' ? kluster_skip_quoted(at) : at + 1;

		if (*at == 'r' && isdigit((unsigned char) at[1]) && !is_word(at[-1]))
			appendStringInfo(out, "s%d", statement->call->plan_id);
		appendBinaryStringInfo(out, at, (int) (next - at));
		at = next;
	}
}

static void
append_hole(KlusterDeparse *deparse, const Statement *statement, int hole)
{
	Expr *value = outer_value(statement, hole);
	PlannerInfo *inner = list_nth(deparse->root->glob->subroots, statement->call->plan_id - 1);

	if (value != NULL)
	{
		kluster_deparse_expression(deparse, value);
		return;
	}
	deparse->out->longest = list_nth_int(list_nth(statement->text, LENGTHS), hole);
	kluster_text_hole(deparse->out, (KlusterHole) list_nth_int(list_nth(statement->text, HOLES), hole),
					  copyObject(list_nth(statement->scan->fdw_exprs, hole)),
					  list_nth_oid(list_nth(statement->text, TYPES), hole),
					  list_nth_int(list_nth(statement->text, TYPMODS), hole));
	/* Also for a search in an index, because the subquery may never run. But not if its policies hide rows. */
	if (inner->qual_security_level == 0)
		kluster_postpone_error(deparse->out, kluster_risk_of(inner, llast(deparse->out->expressions)));
	deparse->out->longest = 0;
}

static void
append_statement(KlusterDeparse *deparse, const Statement *statement, const char *hint)
{
	StringInfo sql = &deparse->out->sql;
	const char *at = statement->sql + strlen("SELECT ");
	bool has_hint = strncmp(at, "/*+", strlen("/*+")) == 0;
	ListCell *cell;

	appendStringInfoString(sql, "(SELECT ");
	if (hint != NULL)
	{
		appendStringInfo(sql, "/*+ SUBQUERY(%s)%s", hint, has_hint ? "" : " */ ");
		at += has_hint ? strlen("/*+") : 0;
	}
	foreach(cell, list_nth(statement->text, OFFSETS))
	{
		append_renamed(sql, statement, at, statement->sql + lfirst_int(cell));
		append_hole(deparse, statement, foreach_current_index(cell));
		at = statement->sql + lfirst_int(cell);
	}
	append_renamed(sql, statement, at, at + strlen(at));
	appendStringInfoChar(sql, ')');
}

static void
note_tables(KlusterDeparse *deparse, const Statement *statement)
{
	PlannerInfo *inner = list_nth(deparse->root->glob->subroots, statement->call->plan_id - 1);
	List **tables = &deparse->out->subquery_tables;

	for (int table = -1; (table = bms_next_member(statement->scan->fs_relids, table)) >= 0;)
		if (planner_rt_fetch(table, inner)->rtekind == RTE_RELATION)
			*tables = list_append_unique_oid(*tables, planner_rt_fetch(table, inner)->relid);
	*tables =
		list_concat_unique_oid(*tables, list_nth(statement->scan->fdw_private, KLUSTER_SCAN_SUBQUERY_TABLES));
}

/* The hints make the shard do what the costs have assumed. */
void
kluster_deparse_subquery(KlusterDeparse *deparse, Expr *expression)
{
	KlusterScope scope = {.own = deparse->own, .root = deparse->root};
	StringInfo sql = &deparse->out->sql;
	Statement statement;
	const char *hint = NULL;

	if (!choose_statement(&scope, expression, &statement))
		elog(ERROR, "the subquery is not for a shard");
	note_tables(deparse, &statement);
	deparse->out->may_fail = true;
	appendStringInfoChar(sql, '(');
	if (statement.call->subLinkType == EXISTS_SUBLINK)
	{
		appendStringInfoString(sql, "EXISTS ");
		hint = "INTOEXISTS";
	}
	else if (statement.call->subLinkType != EXPR_SUBLINK)
	{
		kluster_deparse_expression(deparse, searched_value(statement.call));
		appendStringInfoString(sql, statement.call->subLinkType == ANY_SUBLINK ? " IN " : " NOT IN ");
		hint = "MATERIALIZATION";
	}
	append_statement(deparse, &statement, hint);
	/* The IN that stands for an EXISTS is never NULL. */
	appendStringInfoString(sql, statement.call->unknownEqFalse && statement.call->subLinkType == ANY_SUBLINK
									? " IS TRUE)"
									: ")");
}
