/*
 * direct_modify.c: UPDATE and DELETE as a single statement on the shard.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "foreign/fdwapi.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/appendinfo.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "parser/parsetree.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"

#include "read/expressions/special_terms.h"
#include "read/locking/lock_plan.h"
#include "remote/connections/computed_error.h"
#include "table/keys/overflow.h"
#include "table/layout/column_layout.h"
#include "table/table_keys.h"
#include "write/changed_rows.h"
#include "write/sending/deferral.h"
#include "write/direct_entry.h"
#include "read/deparse.h"
#include "write/inner_changes.h"
#include "write/modify.h"
#include "base/quote.h"
#include "read/joins/explain_work.h"
#include "read/own_changes.h"
#include "read/relation.h"
#include "read/row_identity.h"
#include "read/scan.h"
#include "read/shippable.h"
#include "table/foreign_key.h"
#include "table/layer.h"
#include "table/deferrable_key.h"
#include "write/modify_state.h"
#include "write/pending.h"
#include "write/searched_change.h"
#include "write/sending/targets.h"

/* The items of fdw_private. */
typedef enum DirectItem
{
	DIRECT_TEXT,
	DIRECT_SHARD,
	DIRECT_COUNTS,		/* integer: 1 when the rows count for the command tag */
	DIRECT_ASSIGNED,	/* attribute numbers ... */
	DIRECT_HOLES,		/* ... and for each the hole that has its value; -1: it depends on the row */
	DIRECT_INDEXES,		/* OIDs, for EXPLAIN */
	DIRECT_LOCKS,		/* read/locking/lock_plan.h; NIL: the table has no keys */
	DIRECT_BY_TABLE_KEY /* KLUSTER_SCAN_BY_TABLE_KEY */
} DirectItem;

typedef struct Direct
{
	KlusterQuery *query;
	uint32 shard;
	bool counts;
	List *derived;			/* KlusterWrittenColumn */
	TupleTableSlot *values; /* from which they are computed */
	KlusterAssignedKeys keys;
	AppendState *partitions;		 /* that the statement changes with this one; NULL: none */
	KlusterSearchedChange *searched; /* NULL: not begun */
} Direct;

/* The scan of the table directly below the ModifyTable; NULL if there is another node between them. */
static ForeignScan *
scan_below(ModifyTable *plan, Index table, int subplan)
{
	Plan *below = outerPlan(plan);

	if (IsA(below, Append))
	{
		Append *append = (Append *) below;

		if (subplan >= list_length(append->appendplans))
			return NULL;
		below = list_nth(append->appendplans, subplan);
	}
	if (!IsA(below, ForeignScan) || ((ForeignScan *) below)->scan.scanrelid != table || below->qual != NIL)
		return NULL;
	/* The statement would lose the search of an index column, and read the table. */
	if (intVal(list_nth(((ForeignScan *) below)->fdw_private, KLUSTER_SCAN_SEARCHES)) != 0)
		return NULL;
	return (ForeignScan *) below;
}

static int
nan_digits_of(Relids own, const void *expression)
{
	KlusterScope scope = {.own = own};

	return kluster_nan_digits_of(&scope, unconstify(void *, expression));
}

static bool
is_own_column(Relids own, Expr *expression, const Var *column)
{
	Var *other = (Var *) expression;

	return IsA(expression, Var) && bms_is_member(other->varno, own) && other->varattno > 0 &&
		   other->vartype == column->vartype && other->vartypmod == column->vartypmod;
}

/*
 * For numeric(p,s): both systems round a sum to the column's scale in the same way, and raise an error if it
 * is too large.
 */
static Expr *
without_rounding(Expr *expression, const Var *column)
{
	FuncExpr *call = (FuncExpr *) expression;

	if (IsA(expression, FuncExpr) && call->funcid == F_NUMERIC_NUMERIC_INT4 &&
		exprTypmod((Node *) call) == column->vartypmod)
		return linitial(call->args);
	return expression;
}

/*
 * Is it an expression like column + value? Both systems raise an error if the column cannot store the result.
 */
static bool
is_simple_sum(Relids own, Expr *expression, const Var *column)
{
	OpExpr *operation = (OpExpr *) without_rounding(expression, column);
	char *name;
	bool is_sum;
	KlusterType stored;
	KlusterForm form;
	ListCell *cell;

	if (!IsA(operation, OpExpr) || list_length(operation->args) != 2 ||
		operation->opno >= FirstGenbkiObjectId || operation->opresulttype != getBaseType(column->vartype))
		return false;
	name = get_opname(operation->opno);
	is_sum = strcmp(name, "+") == 0 || strcmp(name, "-") == 0;
	if (!is_sum || !kluster_type_of(column->vartype, column->vartypmod, &stored) ||
		stored.form == KLUSTER_OPAQUE ||
		(operation->opresulttype == NUMERICOID && (Expr *) operation == expression))
		return false;
	foreach(cell, operation->args)
		if (!kluster_ships(own, lfirst(cell), &form) ||
			(form != KLUSTER_INTEGER && form != KLUSTER_DECIMAL) ||
			(!kluster_is_value(own, lfirst(cell)) &&
			 (!IsA(lfirst(cell), Var) || nan_digits_of(own, lfirst(cell)) != nan_digits_of(own, column))))
			return false;
	return true;
}

/* Not for a key, because the error about it names values that only the compute node would know. */
static bool
is_computable(Relids own, Expr *expression, Relation relation, const Var *column)
{
	KlusterType stored;

	return kluster_foreign_keys_of(RelationGetRelid(relation), column->varattno) == NIL &&
		   !bms_is_member(column->varattno - FirstLowInvalidHeapAttributeNumber,
						  RelationGetIndexAttrBitmap(relation, INDEX_ATTR_BITMAP_KEY)) &&
		   exprType((Node *) expression) == column->vartype &&
		   kluster_type_of(column->vartype, column->vartypmod, &stored) &&
		   (stored.form == KLUSTER_INTEGER || stored.form == KLUSTER_DECIMAL ||
			stored.form == KLUSTER_BOOLEAN) &&
		   kluster_ships_assignment(own, expression) &&
		   (kluster_nan_digits(&stored) > 0 || nan_digits_of(own, expression) == 0);
}

static bool
is_assignable(Relids own, Expr *expression, Relation relation, const Var *column)
{
	Oid relid = RelationGetRelid(relation);

	if ((kluster_column_layout(relid, column->varattno) & KLUSTER_PACKED) != 0)
		return false;
	if (kluster_is_value(own, expression))
		return getBaseType(exprType((Node *) expression)) == getBaseType(column->vartype);
	if (is_own_column(own, expression, column))
		return !kluster_lacks_room(relid, column->varattno) ||
			   kluster_lacks_room(relid, ((Var *) expression)->varattno);
	return is_simple_sum(own, expression, column) || is_computable(own, expression, relation, column);
}

/*
 * MySQL assigns from left to right, and later expressions see the new values. In PostgreSQL all expressions
 * see the old row.
 */
static bool
sees_assigned(Expr *expression, Index table, Bitmapset *assigned)
{
	Bitmapset *used = NULL;

	pull_varattnos((Node *) expression, table, &used);
	return bms_overlap(used, assigned);
}

static bool
partition_depends_on(Relation relation, Index table, Bitmapset *assigned)
{
	Bitmapset *used = NULL;

	if (!relation->rd_rel->relispartition)
		return false;
	pull_varattnos((Node *) RelationGetPartitionQual(relation), 1, &used);
	return bms_overlap(used, assigned);
}

static Var *
column_var(Relation relation, Index table, AttrNumber attribute)
{
	Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), attribute - 1);

	return makeVar(table, attribute, column->atttypid, column->atttypmod, column->attcollation, 0);
}

/*
 * PostgreSQL must see the rows to evaluate CHECK constraints. Its error about a constant NULL is also more
 * precise.
 */
static bool
is_unchecked(Relation relation, AttrNumber attribute, Expr *expression)
{
	TupleConstr *constraints = RelationGetDescr(relation)->constr;
	bool is_null = IsA(expression, Const) && ((Const *) expression)->constisnull;

	return (constraints == NULL || constraints->num_check == 0) &&
		   (!is_null || !TupleDescAttr(RelationGetDescr(relation), attribute - 1)->attnotnull);
}

/* The shard knows neither NOT NULL nor the precision of a column with a layer. */
static bool
fits_layer(Relation relation, AttrNumber attribute, Expr *expression)
{
	Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), attribute - 1);

	if (IsA(expression, Const) || !kluster_has_layer(RelationGetRelid(relation), attribute))
		return true;
	return !column->attnotnull && getBaseType(column->atttypid) != NUMERICOID;
}

/* assigned_keys.h. A statement that assigns few other columns is likely to change the keys, which would cost more in this way. */
static bool
may_assign_keys(Relation relation, const Bitmapset *columns, Expr **values, bool is_one_row)
{
	const Bitmapset *keys = bms_intersect(columns, kluster_foreign_key_columns(RelationGetRelid(relation)));

	for (int column = -1; (column = bms_next_member(keys, column)) >= 0;)
		if (!is_one_row || values[column - 1] == NULL || bms_equal(keys, columns) ||
			2 * bms_num_members(columns) <= RelationGetDescr(relation)->natts)
			return false;
	return true;
}

static bool
changes_one_row(const PlannerInfo *root, const ModifyTable *plan, const ForeignScan *scan)
{
	const List *locks = list_nth(scan->fdw_private, KLUSTER_SCAN_CANDIDATES);

	return root->parent_root == NULL && !root->parse->hasModifyingCTE &&
		   outerPlan(plan) == &scan->scan.plan && locks != NIL &&
		   (intVal(list_nth(locks, KLUSTER_LOCK_FLAGS)) & KLUSTER_LOCKS_BY_UNIQUE_KEY) != 0;
}

static bool
all_assignable(PlannerInfo *root, Relation relation, Index table, List *targets, List *attributes,
			   bool is_one_row)
{
	Relids own = find_base_rel(root, table)->relids;
	Bitmapset *assigned = NULL;
	Bitmapset *columns = NULL;
	Expr **values = palloc0(sizeof(Expr *) * (RelationGetDescr(relation)->natts + 1));
	ListCell *target;
	ListCell *attribute;

	forboth(target, targets, attribute, attributes)
	{
		Expr *expression = lfirst_node(TargetEntry, target)->expr;
		AttrNumber number = (AttrNumber) lfirst_int(attribute);

		if (number <= 0 || !is_assignable(own, expression, relation, column_var(relation, table, number)) ||
			!is_unchecked(relation, number, expression) || !fits_layer(relation, number, expression) ||
			sees_assigned(expression, table, assigned) ||
			kluster_risk_in(root, own, (Node *) expression) >= KLUSTER_UNCAUGHT_ERROR)
			return false;
		assigned = bms_add_member(assigned, number - FirstLowInvalidHeapAttributeNumber);
		columns = bms_add_member(columns, number);
		values[number - 1] = kluster_is_value(own, expression) ? expression : NULL;
	}
	/* The compute node must know the values that it checks in a deferrable key or a foreign key. */
	return assigned != NULL && !partition_depends_on(relation, table, assigned) &&
		   kluster_has_fixed_entries(relation, columns, values) &&
		   !kluster_has_deferrable_key_on(relation, columns) &&
		   may_assign_keys(relation, columns, values, is_one_row);
}

/* `?` stands for the sum, `!` for a column in it. The sign before the sum is for remote/connections/template.c. */
static const char *
sum_pattern(const Var *column, int nan_digits)
{
	int scale = kluster_scale_of(column->vartypmod);

	if (nan_digits == 0)
		return "?";
	/* The MySQL column is too wide to notice an overflow. Only NaN makes a sum as large as the second limit. */
	return psprintf(
		"IF(ABS(ROUND((+?), %d)) < %s AND ! <> %s, (+?), IF((+?) IS NULL, NULL, IF(! = %s OR ABS((+?)) > %s, %s, %s)))",
		scale, kluster_round_number('1', kluster_precision_of(column->vartypmod) - scale + 1),
		kluster_nan_text(nan_digits), kluster_nan_text(nan_digits), kluster_round_number('7', nan_digits),
		kluster_nan_text(nan_digits), kluster_failing(KLUSTER_FIELD_OVERFLOW, "(! = 0)"));
}

static void
deparse_sum(KlusterDeparse *deparse, const OpExpr *sum, const Var *column, int nan_digits)
{
	for (const char *at = sum_pattern(column, nan_digits); *at != '\0'; at++)
		if (*at == '?')
		{
			kluster_deparse_with_nan(deparse, linitial(sum->args), nan_digits);
			appendStringInfo(&deparse->out->sql, " %s ", get_opname(sum->opno));
			kluster_deparse_with_nan(deparse, lsecond(sum->args), nan_digits);
		}
		else if (*at == '!')
			kluster_deparse_expression(deparse,
									   list_nth(sum->args,
												kluster_is_value(deparse->own, linitial(sum->args)) ? 1 : 0));
		else
			appendStringInfoChar(&deparse->out->sql, *at);
}

static void
deparse_value(KlusterDeparse *deparse, Expr *expression, Oid relid, const Var *column)
{
	int nan_digits = nan_digits_of(deparse->own, column);

	deparse->out->longest = kluster_longest_value(relid, column->varattno);
	if (kluster_is_value(deparse->own, expression))
	{
		deparse->out->longest = kluster_lacks_room(relid, column->varattno)
									? KLUSTER_NO_ROOM
									: Max(deparse->out->longest, nan_digits);
		kluster_deparse_hole(deparse, KLUSTER_HOLE_STORED, expression, column->vartype, column->vartypmod);
	}
	else if (is_simple_sum(deparse->own, expression, column))
		deparse_sum(deparse, (OpExpr *) without_rounding(expression, column), column, nan_digits);
	else
		kluster_deparse_with_nan(deparse, expression, nan_digits);
	deparse->out->longest = 0;
}

/* Returns DIRECT_HOLES. */
static List *
deparse_assignments(KlusterDeparse *deparse, Relation relation, Index table, List *targets, List *attributes)
{
	List *holes = NIL;
	ListCell *target;
	ListCell *attribute;

	forboth(target, targets, attribute, attributes)
	{
		AttrNumber number = (AttrNumber) lfirst_int(attribute);
		Expr *value = lfirst_node(TargetEntry, target)->expr;
		const char *written = kluster_written_name(RelationGetRelid(relation), number);

		appendStringInfoString(&deparse->out->sql, foreach_current_index(target) == 0 ? " SET " : ", ");
		if (kluster_has_layer(RelationGetRelid(relation), number))
			kluster_append_identifier(&deparse->out->sql, written);
		else
			kluster_deparse_column(deparse, table, number);
		appendStringInfoString(&deparse->out->sql, " = ");
		holes =
			lappend_int(holes, kluster_is_value(deparse->own, value) ? list_length(deparse->out->holes) : -1);
		deparse_value(deparse, value, RelationGetRelid(relation), column_var(relation, table, number));
		kluster_end_assignment(&deparse->out->sql, written);
	}
	return holes;
}

/* Finds the assignments of an UPDATE; false if the shard cannot execute them. */
static bool
find_assignments(PlannerInfo *root, Relation relation, Index table, List **targets, List **attributes,
				 bool is_one_row)
{
	List *processed = NIL;

	get_translated_update_targetlist(root, table, &processed, attributes);
	*targets = NIL;
	for (int i = 0; i < list_length(*attributes); i++)
		*targets = lappend(*targets, list_nth(processed, i));
	return all_assignable(root, relation, table, *targets, *attributes, is_one_row);
}

bool
kluster_plan_direct(PlannerInfo *root, ModifyTable *plan, Index table, int subplan)
{
	ForeignScan *scan = scan_below(plan, table, subplan);
	Relation relation;
	List *targets = NIL;
	List *attributes = NIL;
	List *holes;
	KlusterText text;
	KlusterDeparse deparse = {.root = root, .out = &text};
	KlusterTable *remote;
	bool ships = true;

	if (scan == NULL || plan->returningLists != NIL ||
		(root->parse->commandType != CMD_UPDATE && root->parse->commandType != CMD_DELETE) ||
		kluster_has_transition_tables(root) || kluster_shares_table(root) || kluster_runs_code_first(root) ||
		kluster_has_waiting_subquery(root))
		return false;
	relation = table_open(planner_rt_fetch(table, root)->relid, NoLock);
	if (plan->operation == CMD_UPDATE)
		ships =
			find_assignments(root, relation, table, &targets, &attributes, changes_one_row(root, plan, scan));
	else
		ships = kluster_keys_to(RelationGetRelid(relation)) == NIL;
	if (ships)
	{
		remote = kluster_table(RelationGetRelid(relation));
		deparse.own = find_base_rel(root, table)->relids;
		kluster_text_init(&text);
		appendStringInfoString(&text.sql, plan->operation == CMD_UPDATE ? "UPDATE " : "DELETE FROM ");
		kluster_append_table(&text.sql, remote);
		appendStringInfoString(&text.sql, " AS ");
		kluster_append_alias(&text.sql, table);
		holes = deparse_assignments(&deparse, relation, table, targets, attributes);
		kluster_deparse_conditions(&deparse, " WHERE ", scan->fdw_recheck_quals);
		scan->operation = plan->operation;
		scan->resultRelation = table;
		scan->fdw_exprs = text.expressions;
		scan->fdw_private = list_concat(list_make5(kluster_text_node(&text), makeInteger((int) remote->shard),
												   makeInteger(plan->canSetTag), attributes, holes),
										list_make3(list_nth(scan->fdw_private, KLUSTER_SCAN_INDEXES),
												   list_nth(scan->fdw_private, KLUSTER_SCAN_CANDIDATES),
												   list_nth(scan->fdw_private, KLUSTER_SCAN_BY_TABLE_KEY)));
		/* Changes must run in sequence. */
		scan->scan.plan.async_capable = false;
		scan->scan.plan.lefttree = NULL;
	}
	table_close(relation, NoLock);
	return ships;
}

static void
begin_derived(Direct *direct, ForeignScanState *node)
{
	Relation relation = node->ss.ss_currentRelation;
	Bitmapset *assigned = NULL;
	ListCell *cell;

	foreach(cell, list_nth(((ForeignScan *) node->ss.ps.plan)->fdw_private, DIRECT_ASSIGNED))
		assigned = bms_add_member(assigned, lfirst_int(cell));
	direct->derived = kluster_derived_columns(relation, assigned, node->ss.ps.state);
	assigned = bms_intersect(assigned, kluster_foreign_key_columns(RelationGetRelid(relation)));
	if (direct->derived != NIL || !bms_is_empty(assigned))
		direct->values =
			ExecInitExtraTupleSlot(node->ss.ps.state, RelationGetDescr(relation), &TTSOpsVirtual);
	direct->keys = (KlusterAssignedKeys){relation, assigned, direct->values};
}

static const char *
statement_text(Direct *direct, ForeignScanState *node)
{
	List *private = ((ForeignScan *) node->ss.ps.plan)->fdw_private;
	ExprContext *context = node->ss.ps.ps_ExprContext;
	const char *sql = kluster_query_fill(direct->query, context);
	ListCell *attribute;
	ListCell *hole;

	if (direct->values == NULL || direct->query->assigns_error)
		return sql;
	ExecStoreAllNullTuple(direct->values);
	forboth(attribute, list_nth(private, DIRECT_ASSIGNED), hole, list_nth(private, DIRECT_HOLES))
		if (lfirst_int(hole) >= 0)
		{
			NullableDatum value = direct->query->values[lfirst_int(hole)];

			direct->values->tts_values[lfirst_int(attribute) - 1] = value.value;
			direct->values->tts_isnull[lfirst_int(attribute) - 1] = value.isnull;
		}
	return direct->derived == NIL ? sql : kluster_with_entries(sql, direct->derived, direct->values);
}

void
kluster_begin_direct(ForeignScanState *node, int flags)
{
	ForeignScan *plan = (ForeignScan *) node->ss.ps.plan;
	Direct *direct;

	if (flags & EXEC_FLAG_EXPLAIN_ONLY)
		return;
	direct = palloc0(sizeof(Direct));
	direct->query =
		kluster_query_begin(list_nth(plan->fdw_private, DIRECT_TEXT), plan->fdw_exprs, &node->ss.ps);
	direct->shard = (uint32) intVal(list_nth(plan->fdw_private, DIRECT_SHARD));
	direct->counts = intVal(list_nth(plan->fdw_private, DIRECT_COUNTS)) != 0;
	begin_derived(direct, node);
	node->fdw_state = direct;
}

/* NULL if the node is something else. */
static Direct *
direct_in(PlanState *node)
{
	ForeignScanState *scan = (ForeignScanState *) node;

	return IsA(node, ForeignScanState) && scan->fdwroutine->IterateDirectModify == kluster_iterate_direct &&
				   ((ForeignScan *) node->plan)->operation != CMD_SELECT
			   ? scan->fdw_state
			   : NULL;
}

void
kluster_link_direct(ModifyTableState *state)
{
	AppendState *append = (AppendState *) outerPlanState(state);

	for (int i = 0; IsA(append, AppendState) && i < append->as_nplans; i++)
		if (direct_in(append->appendplans[i]) != NULL)
			direct_in(append->appendplans[i])->partitions = append;
}

static KlusterSearchedChange *
begin_change(ForeignScanState *node)
{
	const ForeignScan *plan = (ForeignScan *) node->ss.ps.plan;
	const List *locks = list_nth(plan->fdw_private, DIRECT_LOCKS);
	Direct *direct = node->fdw_state;
	KlusterChange change = {
		.shard = direct->shard,
		.relation = RelationGetRelid(node->resultRelInfo->ri_RelationDesc),
		.operation = plan->operation,
		.estate = node->ss.ps.state,
		.sql = statement_text(direct, node),
	};

	direct->searched =
		kluster_begin_searched(&change, locks == NIL ? NULL : strVal(list_nth(locks, KLUSTER_LOCK_ALIAS)),
							   list_nth(plan->fdw_private, DIRECT_ASSIGNED));
	if (!bms_is_empty(direct->keys.assigned) && !direct->query->assigns_error)
		direct->searched->keys = &direct->keys;
	return direct->searched;
}

/* For all partitions that are left, because their rows must be found before the first wait. */
static void
begin_changes(ForeignScanState *node)
{
	const AppendState *append = ((Direct *) node->fdw_state)->partitions;
	MemoryContext caller = MemoryContextSwitchTo(node->ss.ps.state->es_query_cxt);
	List *changes = append == NULL ? list_make1(begin_change(node)) : NIL;

	for (int i = -1; append != NULL && (i = bms_next_member(append->as_valid_subplans, i)) >= 0;)
		if (direct_in(append->appendplans[i]) != NULL)
			changes = lappend(changes, begin_change((ForeignScanState *) append->appendplans[i]));
	if (list_length(changes) > 1)
		kluster_find_together(changes, intVal(list_nth(((ForeignScan *) node->ss.ps.plan)->fdw_private,
													   DIRECT_BY_TABLE_KEY)) != 0 &&
										   list_length(changes) == append->as_nplans);
	MemoryContextSwitchTo(caller);
}

static bool
attempt(KlusterSearchedChange *searched, int flags, uint64 *affected)
{
	KlusterSearchedChange keeping = *searched;

	if (searched->keys == NULL)
		return kluster_attempt_searched(searched, flags, affected);
	keeping.change.sql = kluster_keeping_keys(searched->keys, searched->change.sql);
	return kluster_attempt_searched(&keeping, flags, affected) && *affected > 0;
}

static uint64
execute(ForeignScanState *node, Direct *direct)
{
	const List *locks = list_nth(((ForeignScan *) node->ss.ps.plan)->fdw_private, DIRECT_LOCKS);
	const KlusterChange *change = &direct->searched->change;
	List *outer = kluster_outer_modifies(change->estate, change->relation);
	bool defers = kluster_must_defer(change->estate, change->relation) && !direct->counts;
	uint64 affected;

	/* By a trigger before the statement, or a function in one of its values. The shard would change these rows too. */
	if (kluster_is_changed_since(change->relation, change->estate->es_output_cid + 1))
		kluster_refuse_own_changes(change->relation);
	kluster_send_collected(change->estate);
	if (outer != NIL)
		kluster_note_inner_statement(outer, change->sql);
	if (defers)
		return kluster_change_searched(direct->searched, true);
	kluster_send_deferred(change->estate);
	if (locks != NIL && attempt(direct->searched, intVal(list_nth(locks, KLUSTER_LOCK_FLAGS)), &affected))
		return affected;
	return kluster_change_searched(direct->searched, false);
}

TupleTableSlot *
kluster_iterate_direct(ForeignScanState *node)
{
	Direct *direct = node->fdw_state;
	uint64 affected;

	if (direct->searched == NULL)
		begin_changes(node);
	affected = execute(node, direct);
	if (direct->counts)
		node->ss.ps.state->es_processed += affected;
	if (node->ss.ps.instrument != NULL)
		node->ss.ps.instrument->tuplecount += affected;
	return ExecClearTuple(node->ss.ss_ScanTupleSlot);
}

void
kluster_end_direct(ForeignScanState *node)
{
	if (node->fdw_state != NULL)
		kluster_send_deferred(node->ss.ps.state);
}

void
kluster_explain_direct(ForeignScanState *node, ExplainState *explain)
{
	List *private = ((ForeignScan *) node->ss.ps.plan)->fdw_private;
	int shard = intVal(list_nth(private, DIRECT_SHARD));

	ExplainPropertyText("Shard", shard == KLUSTER_ALL_SHARDS ? "all" : psprintf("%u", (uint32) shard),
						explain);
	kluster_explain_indexes(list_nth(private, DIRECT_INDEXES), explain);
	ExplainPropertyText("Remote SQL", kluster_query_show(list_nth(private, DIRECT_TEXT)), explain);
	kluster_explain_work(kluster_meter_of(RelationGetRelid(node->ss.ss_currentRelation)), explain);
}
