/*
 * scan.c: executes scans: sends the statement and converts rows to tuples.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/tupdesc.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "foreign/fdwapi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "base/assertion.h"
#include "read/consistent_read.h"
#include "read/cursor.h"
#include "read/expressions/special_terms.h"
#include "read/expressions/term.h"
#include "read/indexes/portions.h"
#include "read/joins/effects.h"
#include "read/locking/lock_ahead.h"
#include "read/locking/lock_plan.h"
#include "read/locking/stamps.h"
#include "read/long_order.h"
#include "read/joins/explain_work.h"
#include "read/joins/key_filter.h"
#include "read/joins/lookups.h"
#include "read/joins/rescans.h"
#include "read/siblings/siblings.h"
#include "read/relation.h"
#include "read/row_identity.h"
#include "read/scan.h"
#include "read/snapshot_rows.h"
#include "read/snapshot_scan.h"
#include "read/system_column.h"
#include "remote/statements/result.h"
#include "remote/statements/together.h"
#include "remote/transactions/isolation.h"
#include "table/mirrors.h"
#include "table/table_shape.h"

static dlist_head open_scans = DLIST_STATIC_INIT(open_scans);

static void
forget_scan(void *argument)
{
	dlist_delete(&((KlusterScan *) argument)->link);
}

/* Adds the scan to the list until its memory is released, which also happens after an error. */
static void
note_scan(KlusterScan *scan, ForeignScanState *node)
{
	scan->node = node;
	dlist_push_tail(&open_scans, &scan->link);
	scan->forget.func = forget_scan;
	scan->forget.arg = scan;
	MemoryContextRegisterResetCallback(node->ss.ps.state->es_query_cxt, &scan->forget);
}

List *
kluster_scans_of(EState *estate)
{
	List *scans = NIL;
	dlist_iter at;

	dlist_foreach(at, &open_scans)
	{
		KlusterScan *scan = dlist_container(KlusterScan, link, at.cur);

		if (scan->node->ss.ps.state == estate)
			scans = lappend(scans, scan);
	}
	return scans;
}

KlusterScan *
kluster_scan_in(const PlanState *node)
{
	const ForeignScanState *scan = (const ForeignScanState *) node;

	return IsA(node, ForeignScanState) && scan->fdwroutine->IterateForeignScan == kluster_iterate_scan &&
				   ((ForeignScan *) node->plan)->operation == CMD_SELECT
			   ? scan->fdw_state
			   : NULL;
}

ForeignScanState *
kluster_scan_of(EState *estate, Index table)
{
	dlist_iter at;

	dlist_foreach(at, &open_scans)
	{
		ForeignScanState *node = dlist_container(KlusterScan, link, at.cur)->node;

		if (node->ss.ps.state == estate && ((Scan *) node->ss.ps.plan)->scanrelid == table)
			return node;
	}
	elog(ERROR, "no scan of table %u", table);
}

static void
prepare_field(KlusterScan *scan, int field, TupleDesc description)
{
	AttrNumber attribute = scan->attributes[field];
	Form_pg_attribute column;

	if (attribute < 0)
		return;
	column = TupleDescAttr(description, attribute - 1);
	scan->codecs[field] = kluster_comparand_codec(column->atttypid, column->atttypmod);
}

static void
prepare_fields(KlusterScan *scan, List *attributes, List *kinds, TupleDesc description)
{
	scan->fields = list_length(attributes);
	scan->attributes = palloc(sizeof(AttrNumber) * (scan->fields + 1));
	scan->kinds = palloc(sizeof(KlusterResultKind) * (scan->fields + 1));
	scan->codecs = palloc0(sizeof(KlusterCodec *) * (scan->fields + 1));
	for (int i = 0; i < scan->fields; i++)
	{
		scan->attributes[i] = (AttrNumber) list_nth_int(attributes, i);
		scan->kinds[i] = (KlusterResultKind) list_nth_int(kinds, i);
		prepare_field(scan, i, description);
	}
}

/* The type of a computed decimal does not tell its sentinel. */
static void
prepare_computed_fields(KlusterScan *scan, const List *targets)
{
	for (int i = 0; targets != NIL && i < scan->fields; i++)
	{
		Expr *target = scan->attributes[i] > 0
						   ? list_nth_node(TargetEntry, targets, scan->attributes[i] - 1)->expr
						   : NULL;

		if (target != NULL && !IsA(target, Var) &&
			(scan->codecs[i]->mapped.form == KLUSTER_DECIMAL ||
			 scan->codecs[i]->mapped.form == KLUSTER_FLOAT || scan->kinds[i] == KLUSTER_NUMERICS_STATE))
			kluster_expect_sentinels(scan->codecs[i], target);
	}
}

static void
require_utf8(void)
{
	if (GetDatabaseEncoding() != PG_UTF8)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("tables on shards need a database with encoding UTF8, not %s",
							   GetDatabaseEncodingName())));
}

static List *
tables_of(const ForeignScan *plan, EState *estate)
{
	List *relids = NIL;

	for (int table = -1; (table = bms_next_member(plan->fs_relids, table)) >= 0;)
		if (exec_rt_fetch(table, estate)->rtekind == RTE_RELATION &&
			exec_rt_fetch(table, estate)->relkind != RELKIND_PARTITIONED_TABLE)
			relids = lappend_oid(relids, exec_rt_fetch(table, estate)->relid);
	return list_concat(relids, list_nth(plan->fdw_private, KLUSTER_SCAN_SUBQUERY_TABLES));
}

static KlusterConnection *connect_scan(void *scan);

void
kluster_begin_scan(ForeignScanState *node, int flags)
{
	ForeignScan *plan = (ForeignScan *) node->ss.ps.plan;
	KlusterScan *scan;

	if (flags & EXEC_FLAG_EXPLAIN_ONLY)
		return;
	require_utf8();
	scan = palloc0(sizeof(KlusterScan));
	node->fdw_state = scan;
	scan->query =
		kluster_query_begin(list_nth(plan->fdw_private, KLUSTER_SCAN_TEXT), plan->fdw_exprs, &node->ss.ps);
	scan->query->connect = connect_scan;
	scan->query->argument = scan;
	scan->shard = (uint32) intVal(list_nth(plan->fdw_private, KLUSTER_SCAN_SHARD));
	scan->relids = tables_of(plan, node->ss.ps.state);
	scan->ctids = plan->fsSystemCol && plan->scan.scanrelid != 0
					  ? kluster_ctid_spacing(linitial_oid(scan->relids))
					  : (KlusterCtidSpacing){1, 0};
	scan->access = intVal(list_nth(plan->fdw_private, KLUSTER_SCAN_LOCKS)) ? KLUSTER_WRITE : KLUSTER_READ;
	scan->is_one_row = intVal(list_nth(plan->fdw_private, KLUSTER_SCAN_IS_ONE_ROW)) != 0;
	scan->depends = kluster_depends_on_rows(node);
	scan->repeats = (flags & EXEC_FLAG_REWIND) != 0 || scan->depends;
	scan->level = GetCurrentTransactionNestLevel();
	scan->owner = CurrentResourceOwner;
	scan->surroundings = kluster_surroundings();
	scan->context =
		AllocSetContextCreate(node->ss.ps.state->es_query_cxt, "kluster scan", ALLOCSET_SMALL_SIZES);
	scan->order = kluster_begin_long_order(scan->query->sql);
	note_scan(scan, node);
	prepare_fields(scan, list_nth(plan->fdw_private, KLUSTER_SCAN_ATTRIBUTES),
				   list_nth(plan->fdw_private, KLUSTER_SCAN_KINDS),
				   node->ss.ss_ScanTupleSlot->tts_tupleDescriptor);
	prepare_computed_fields(scan, plan->fdw_scan_tlist);
	scan->candidates = kluster_begin_candidates(scan, list_nth(plan->fdw_private, KLUSTER_SCAN_CANDIDATES));
	scan->shows_version = kluster_shows_version(plan);
	scan->portions = kluster_begin_portions(scan, list_nth(plan->fdw_private, KLUSTER_SCAN_PORTIONS));
	scan->is_async = node->ss.ps.async_capable && scan->portions == NULL;
}

void
kluster_fill_slot(KlusterScan *scan, TupleTableSlot *slot, char **values, unsigned long *lengths)
{
	ItemPointerData row;
	TransactionId version = InvalidTransactionId;
	int at = 0;

	ItemPointerSetInvalid(&row);
	ExecClearTuple(slot);
	memset(slot->tts_isnull, true, slot->tts_tupleDescriptor->natts * sizeof(bool));
	for (int i = 0; i < scan->fields; i++)
	{
		int column = scan->attributes[i] - 1;

		if (scan->attributes[i] == SelfItemPointerAttributeNumber)
			kluster_set_row_number(&row,
								   strtoull(values[at], NULL, 10) * scan->ctids.step + scan->ctids.offset);
		else if (scan->attributes[i] == KLUSTER_VERSION_ATTRIBUTE)
			version = (TransactionId) strtoul(values[at], NULL, 10);
		else if (scan->kinds[i] != KLUSTER_ONE_FIELD)
			slot->tts_values[column] =
				kluster_aggregate_result(scan->kinds[i], values, at, scan->codecs[i]->nan_digits,
										 &slot->tts_isnull[column]);
		else if (values[at] != NULL && column >= 0)
		{
			slot->tts_isnull[column] = false;
			slot->tts_values[column] = kluster_read_value(scan->codecs[i], values[at], lengths[at]);
		}
		at += scan->kinds[i] == KLUSTER_ONE_FIELD ? 1 : 2;
	}
	ExecStoreVirtualTuple(slot);
	slot->tts_tid = row;
	if (scan->shows_version)
		kluster_show_version(slot, version);
}

static KlusterConnection *
connect_scan(void *scan)
{
	return kluster_scan_connection(scan, ((KlusterScan *) scan)->access);
}

/* Returns another statement if the scan needs its rows instead (long_order.h); otherwise NULL. */
static const char *
send_statement(KlusterScan *scan, KlusterConnection *connection, const char *sql)
{
	const char *isolated = IsolationUsesXactSnapshot() ? kluster_isolate_scan(scan, connection, sql) : sql;
	ResourceOwner owner = CurrentResourceOwner;
	const char *wider = NULL;

	if (scan->result != NULL)
		kluster_close(scan->result);
	scan->result = NULL;
	if (scan->collected != NULL)
	{
		scan->collected->connection = connection;
		scan->collected->sql = pstrdup(isolated);
		return NULL;
	}
	CurrentResourceOwner = scan->owner;
	scan->result = kluster_query_start(connection, isolated, scan->level);
	if (scan->order != NULL)
		wider = kluster_widen_long_order(scan->order, scan->result, sql);
	else if (!scan->is_async && !scan->is_ahead)
		(void) kluster_columns(scan->result);
	CurrentResourceOwner = owner;
	return wider;
}

const char *
kluster_statement_of_scan(const KlusterScan *scan)
{
	return kluster_with_key_filters(scan, kluster_query_fill(scan->query, scan->node->ss.ps.ps_ExprContext));
}

void
kluster_send_scan(KlusterScan *scan, const char *sql)
{
	MemoryContext caller = MemoryContextSwitchTo(scan->context);
	bool attempts = kluster_may_attempt(scan->candidates);
	KlusterConnection *connection;

	if (attempts)
		sql = kluster_with_attempt(scan->candidates, sql);
	connection = kluster_scan_connection(scan, attempts ? KLUSTER_WRITE : scan->access);
	if (scan->lookups != NULL)
		scan->lookups->current = KLUSTER_NO_ANSWER;
	if (scan->order != NULL)
		kluster_reset_long_order(scan->order);
	while (sql != NULL)
		sql = send_statement(scan, connection, sql);
	MemoryContextSwitchTo(caller);
}

bool
kluster_look_up_portion(KlusterScan *scan, const struct KlusterRanges *ranges)
{
	if (scan->lookups == NULL || !scan->lookups->has_portions)
		return false;
	scan->lookups->ranges = ranges;
	return kluster_find_answer(scan);
}

/* Has its present run got a source of rows? A second one would return them again. */
static bool
has_begun(const KlusterScan *scan)
{
	return scan->result != NULL || scan->collected != NULL || scan->done ||
		   (scan->lookups != NULL && scan->lookups->current >= 0) ||
		   (scan->portions != NULL && kluster_portions_have_started(scan->portions));
}

/* Starts the scan for the statement that it belongs to, which may be an outer one. */
static void
start(ForeignScanState *node)
{
	KlusterScan *scan = node->fdw_state;
	const char *sql;

	if (scan->portions != NULL)
	{
		kluster_start_portions(scan->portions);
		return;
	}
	KLUSTER_ASSERT(scan->lookups == NULL || scan->lookups->current < 0);
	sql = kluster_statement_of_scan(scan);
	if (sql == NULL)
		scan->done = true;
	else
		kluster_send_scan(scan, sql);
}

static bool
has_subquery_value(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (IsA(node, Param))
		return ((Param *) node)->paramkind == PARAM_EXEC;
	return expression_tree_walker(node, has_subquery_value, NULL);
}

static List *
values_of(const KlusterScan *scan)
{
	return ((ForeignScan *) scan->node->ss.ps.plan)->fdw_exprs;
}

/* Without those that are still to be computed for other parts of the statement. */
static List *
subqueries_for(const KlusterScan *scan)
{
	const PlanState *node = &scan->node->ss.ps;
	List *subqueries = list_copy(node->state->es_subplanstates);
	Bitmapset *own = pull_paramids((Expr *) values_of(scan));

	for (int i = 0; i < list_length(node->state->es_plannedstmt->paramExecTypes); i++)
	{
		const SubPlanState *waiting = node->state->es_param_exec_vals[i].execPlan;

		if (waiting != NULL && !bms_overlap_list(own, waiting->subplan->setParam))
			subqueries = list_delete_ptr(subqueries, waiting->planstate);
	}
	return subqueries;
}

static void
note_reliance(KlusterScan *scan)
{
	EState *estate = scan->node->ss.ps.state;
	MemoryContext caller = MemoryContextSwitchTo(estate->es_query_cxt);
	List *inner = NIL;
	ListCell *cell;

	foreach(cell, has_subquery_value((Node *) values_of(scan), NULL) ? subqueries_for(scan) : NIL)
		if (lfirst(cell) != NULL)
			inner = lappend(inner, kluster_coming_expressions(lfirst(cell), false));
	scan->values = kluster_reliance_of(values_of(scan));
	scan->subqueries = kluster_reliance_of(inner);
	MemoryContextSwitchTo(caller);
}

static bool can_start(KlusterScan *scan);
static void stop(KlusterScan *scan);

/* The columns of a table that a user has mapped can have any types in MySQL. */
static uint64
types_of(const KlusterScan *scan)
{
	TupleDesc columns = scan->node->ss.ss_ScanTupleSlot->tts_tupleDescriptor;
	uint64 types = kluster_with_field_type(0, scan->order != NULL, kluster_portion_fields(scan->portions));
	const ListCell *cell;

	foreach(cell, scan->relids)
		if (!kluster_is_managed(lfirst_oid(cell)))
			return 0;
	for (int i = 0; i < scan->fields; i++)
	{
		AttrNumber number = scan->attributes[i];

		types = kluster_with_field_type(types, scan->kinds[i], Min(number, 0));
		if (number > 0)
			types = kluster_with_field_type(types, TupleDescAttr(columns, number - 1)->atttypid,
											TupleDescAttr(columns, number - 1)->atttypmod);
	}
	return types;
}

/* Above READ COMMITTED, some scans lock what they read (snapshot_scan.h). */
static bool
can_start_with_siblings(KlusterScan *scan)
{
	return scan->siblings != NIL && can_start(scan) && !scan->awaits_reader &&
		   (!IsolationUsesXactSnapshot() ||
			(kluster_uses_snapshots() && !kluster_needs_newest_rows(scan->node->ss.ps.state)));
}

static void
collect_statement(KlusterScan *scan)
{
	*scan->collected = (KlusterPartQuery){.meter = scan->meter, .context = scan->context};
	if (scan->portions != NULL)
		kluster_send_first_portion(scan->portions);
	else
		kluster_send_scan(scan, kluster_statement_of_scan(scan));
	scan->collected->types = scan->query->has_error ? 0 : types_of(scan);
}

static void
send_together(const List *scans)
{
	const KlusterScan *first = linitial(scans);
	KlusterPartQuery *collected = palloc0(sizeof(KlusterPartQuery) * list_length(scans));
	List *queries = NIL;
	const ListCell *cell;

	foreach(cell, scans)
		queries =
			lappend(queries, ((KlusterScan *) lfirst(cell))->collected = &collected[list_length(queries)]);
	PG_TRY();
	{
		foreach(cell, scans)
			collect_statement(lfirst(cell));
		kluster_start_together(queries, first->level);
	}
	PG_FINALLY();
	{
		/* A function that has caused this start can catch the error, and the scans then go on. */
		foreach(cell, scans)
		{
			KlusterScan *scan = lfirst(cell);

			scan->result = scan->collected->result;
			scan->collected = NULL;
			if (scan->result == NULL)
				stop(scan);
		}
		list_free(queries);
	}
	PG_END_TRY();
	foreach(cell, scans)
	{
		KlusterScan *scan = lfirst(cell);
		MemoryContext caller = MemoryContextSwitchTo(scan->context);
		const char *sql = collected[foreach_current_index(cell)].sql;

		sql = scan->order == NULL ? NULL : kluster_widen_long_order(scan->order, scan->result, sql);
		while (sql != NULL)
			sql = send_statement(scan, connect_scan(scan), sql);
		MemoryContextSwitchTo(caller);
	}
	pfree(collected);
}

/* Returns those that it has started. A connection is requested first, because this can end the snapshots of another query, which starts scans. */
static List *
send_for_siblings(KlusterScan *asked)
{
	List *scans = NIL;
	const ListCell *cell;

	(void) connect_scan(asked);
	foreach(cell, asked->siblings)
		if (can_start_with_siblings(lfirst(cell)))
			scans = lappend(scans, lfirst(cell));
	if (scans != NIL)
		send_together(scans);
	return scans;
}

/* NIL unless they have found one row. */
static List *
send_without_snapshots(KlusterScan *asked)
{
	List *scans = send_for_siblings(asked);
	uint64 rows = 0;
	const ListCell *cell;

	foreach(cell, scans)
		rows += kluster_store_and_count(((KlusterScan *) lfirst(cell))->result);
	if (rows == 1 && list_length(scans) == list_length(asked->siblings))
		return scans;
	foreach(cell, scans)
		stop(lfirst(cell));
	kluster_want_snapshots(asked->siblings);
	return NIL;
}

static void
start_with_siblings(KlusterScan *asked)
{
	MemoryContext caller = MemoryContextSwitchTo(asked->node->ss.ps.state->es_query_cxt);
	ResourceOwner owner = CurrentResourceOwner;
	List *scans = NIL;
	const ListCell *cell;

	CurrentResourceOwner = asked->owner;
	if (kluster_forgo_snapshots(asked->siblings))
		scans = send_without_snapshots(asked);
	if (scans == NIL)
		scans = send_for_siblings(asked);
	foreach(cell, scans)
	{
		KlusterScan *scan = lfirst(cell);

		if (scan->portions != NULL)
			kluster_check_first_portion(scan->portions);
		scan->is_early = scan != asked && values_of(scan) != NIL;
		if (scan->is_early)
			note_reliance(scan);
	}
	CurrentResourceOwner = owner;
	list_free(scans);
	MemoryContextSwitchTo(caller);
}

static void
start_before_turn(KlusterScan *scan)
{
	if (can_start_with_siblings(scan))
		start_with_siblings(scan);
	else
		start(scan->node);
}

/* Its functions need the snapshot of its own statement, and its subqueries keep resources until that ends. */
static void
start_for_own_statement(void *argument)
{
	KlusterScan *scan = argument;
	ResourceOwner owner = CurrentResourceOwner;

	if (has_subquery_value((Node *) values_of(scan), NULL))
		CurrentResourceOwner = scan->owner;
	PushActiveSnapshot(scan->node->ss.ps.state->es_snapshot);
	start_before_turn(scan);
	PopActiveSnapshot();
	CurrentResourceOwner = owner;
	note_reliance(scan);
}

/* A value with effects waits until the scan is read. */
static void
start_early(KlusterScan *scan)
{
	if (list_member_int(scan->query->risks, KLUSTER_EFFECT))
		return;
	kluster_run_in(&scan->surroundings, start_for_own_statement, scan);
	scan->is_early = true;
}

/* Can the scan start now, independent of other rows of the statement? */
static bool
can_start(KlusterScan *scan)
{
	return !has_begun(scan) && !scan->depends && !scan->query->is_being_filled &&
		   scan->node->ss.ps.state->es_epq_active == NULL;
}

/* Rows are locked in the order in which PostgreSQL asks for them. */
static bool
can_start_ahead(KlusterScan *scan)
{
	return can_start(scan) && scan->access == KLUSTER_READ && scan->candidates == NULL;
}

void
kluster_start_ahead(KlusterScan *scan)
{
	if (can_start_ahead(scan))
		kluster_await_keys(scan);
	if (!can_start_ahead(scan))
		return;
	scan->is_ahead = true;
	start_before_turn(scan);
	scan->is_ahead = false;
}

typedef struct Completion
{
	struct KlusterPortions *portions;
	const List *changed;
} Completion;

static void
complete(void *argument)
{
	const Completion *completion = argument;

	kluster_complete_portions(completion->portions, completion->changed);
}

void
kluster_complete_scans(const List *changed)
{
	dlist_iter at;

	dlist_foreach(at, &open_scans)
	{
		KlusterScan *scan = dlist_container(KlusterScan, link, at.cur);

		if (scan->portions != NULL)
			kluster_run_in(&scan->surroundings, complete, &(Completion){scan->portions, changed});
	}
}

static bool
reads_any(const KlusterScan *scan, const List *relids)
{
	const ListCell *cell;

	foreach(cell, scan->relids)
		if (list_member_oid(relids, lfirst_oid(cell)))
			return true;
	return false;
}

static bool
must_precede(const KlusterScan *scan, const List *changed)
{
	CommandId command = scan->node->ss.ps.state->es_snapshot->curcid;

	return reads_any(scan, changed) || kluster_would_lose_rows(&scan->values, changed, command) ||
		   kluster_would_lose_rows(&scan->subqueries, changed, command);
}

bool
kluster_start_scans(EState *estate, Oid relid)
{
	bool repeat = false;
	bool has_portions = false;
	dlist_iter at;

	kluster_finish_cursors(relid);
	dlist_foreach(at, &open_scans)
	{
		KlusterScan *scan = dlist_container(KlusterScan, link, at.cur);

		repeat = repeat || (scan->repeats && scan->node->ss.ps.state == estate);
		if (can_start(scan) && (!scan->awaits_reader || must_precede(scan, list_make1_oid(relid))))
			start_early(scan);
		has_portions = has_portions || scan->portions != NULL;
	}
	if (has_portions)
		kluster_complete_scans(list_make1_oid(relid));
	return repeat;
}

void
kluster_await_parameters(EState *estate)
{
	ListCell *cell;

	foreach(cell, kluster_scans_of(estate))
	{
		KlusterScan *scan = lfirst(cell);

		if (has_subquery_value((Node *) values_of(scan), NULL))
			scan->depends = scan->repeats = true;
	}
}

void
kluster_start_plain_scans(EState *estate)
{
	ListCell *cell;

	foreach(cell, kluster_scans_of(estate))
	{
		KlusterScan *scan = lfirst(cell);

		if (can_start(scan) && bms_is_empty(kluster_parameters_of_scan(scan->node)))
			start_early(scan);
	}
}

bool
kluster_locks_rows(EState *estate)
{
	ListCell *cell;

	foreach(cell, kluster_scans_of(estate))
		if (((KlusterScan *) lfirst(cell))->access == KLUSTER_WRITE ||
			((KlusterScan *) lfirst(cell))->candidates != NULL)
			return true;
	return false;
}

bool
kluster_repeats_scans(EState *estate, const List *relids)
{
	ListCell *cell;

	foreach(cell, kluster_scans_of(estate))
		if (((KlusterScan *) lfirst(cell))->repeats && reads_any(lfirst(cell), relids))
			return true;
	return false;
}

static bool
has_repeated_scan(PlanState *node, void *scans)
{
	ListCell *cell;

	foreach(cell, (List *) scans)
		if (&((KlusterScan *) lfirst(cell))->node->ss.ps == node && ((KlusterScan *) lfirst(cell))->repeats)
			return true;
	/* A WITH query that changes rows reads for itself. */
	if (IsA(node, ModifyTableState))
		return false;
	return (IsA(node, CteScanState) && has_repeated_scan(((CteScanState *) node)->cteplanstate, scans)) ||
		   planstate_tree_walker(node, has_repeated_scan, scans);
}

bool
kluster_has_repeated_scan(PlanState *node)
{
	return has_repeated_scan(node, kluster_scans_of(node->state));
}

/*
 * Is it the only scan of its statement on this shard? Otherwise its rows would have to be stored locally when
 * the next scan starts.
 */
static bool
is_alone(KlusterScan *scan)
{
	dlist_iter at;

	dlist_foreach(at, &open_scans)
	{
		KlusterScan *other = dlist_container(KlusterScan, link, at.cur);

		if (other != scan && other->node->ss.ps.state == scan->node->ss.ps.state &&
			kluster_reading_shard(other->shard) == kluster_reading_shard(scan->shard))
			return false;
	}
	return true;
}

/* With the snapshots of its query a scan reads the same rows later. It is started before they end. */
static bool
can_wait_for_keys(KlusterScan *scan)
{
	return bms_is_empty(scan->node->ss.ps.plan->allParam) && kluster_expects_keys(scan) &&
		   kluster_scan_holds_snapshot(scan);
}

void
kluster_open_cursor(EState *estate, bool is_reader_known)
{
	dlist_iter at;

	dlist_foreach(at, &open_scans)
	{
		KlusterScan *scan = dlist_container(KlusterScan, link, at.cur);

		if (scan->node->ss.ps.state != estate || !can_start(scan))
			continue;
		if (!is_reader_known)
			note_reliance(scan);
		scan->awaits_reader =
			!is_reader_known && (kluster_relies(&scan->values) || kluster_relies(&scan->subqueries));
		/* Scans with row locks start later, because rows are locked when they are fetched. */
		if (!scan->awaits_reader && scan->access == KLUSTER_READ && is_alone(scan) &&
			!can_wait_for_keys(scan))
			start_early(scan);
	}
}

void
kluster_end_scan_level(int level)
{
	dlist_iter at;

	dlist_foreach(at, &open_scans)
	{
		KlusterScan *scan = dlist_container(KlusterScan, link, at.cur);

		scan->level = Min(scan->level, level - 1);
	}
}

bool
kluster_fetch_scan(KlusterScan *scan, char ***values, unsigned long **lengths)
{
	if (scan->lookups != NULL && scan->lookups->current >= 0)
		return kluster_fetch_answer(scan, values, lengths) == KLUSTER_ROW;
	if (scan->order != NULL)
		return kluster_fetch_in_order(scan->order, scan->result, values, lengths);
	return kluster_fetch(scan->result, values, lengths);
}

static KlusterFetch
next_row(KlusterScan *scan, char ***values, unsigned long **lengths)
{
	if (scan->result == NULL)
		kluster_await_keys(scan);
	if (scan->portions != NULL)
		return kluster_fetch_portions(scan->portions, values, lengths) ? KLUSTER_ROW : KLUSTER_END;
	if (scan->result == NULL && !scan->done)
		start(scan->node);
	if (scan->done)
		return KLUSTER_END;
	if (scan->is_async && scan->order == NULL)
		return kluster_try_fetch(scan->result, values, lengths);
	return kluster_fetch_scan(scan, values, lengths) ? KLUSTER_ROW : KLUSTER_END;
}

static void
stop(KlusterScan *scan)
{
	if (scan->portions != NULL)
		kluster_stop_portions(scan->portions);
	if (scan->result != NULL)
		kluster_close(scan->result);
	scan->result = NULL;
	if (scan->order != NULL)
		kluster_reset_long_order(scan->order);
	MemoryContextReset(scan->context);
	scan->done = false;
	if (scan->lookups != NULL)
		scan->lookups->current = KLUSTER_NOT_ASKED;
}

static TupleTableSlot *
store_row(KlusterScan *scan, TupleTableSlot *slot, char **values, unsigned long *lengths)
{
	kluster_fill_slot(scan, slot, values, lengths);
	if (scan->candidates != NULL)
		kluster_note_candidate(scan->candidates, slot, values, lengths);
	return slot;
}

/* A function with SECURITY DEFINER can open a cursor for its caller, whose values count. Any function can change a setting for a while. */
static void
follow_reader(KlusterScan *scan)
{
	char *sent;

	scan->is_early = false;
	if (scan->query->counts_on_utc)
		kluster_require_utc();
	kluster_require_to_hold(&scan->subqueries);
	if (kluster_still_holds(&scan->values))
		return;
	scan->surroundings = kluster_surroundings();
	sent = pstrdup(scan->query->filled.data);
	if (strcmp(sent, kluster_query_fill(scan->query, scan->node->ss.ps.ps_ExprContext)) != 0)
		stop(scan);
}

static TupleTableSlot *
read_row(PlanState *state)
{
	ForeignScanState *node = (ForeignScanState *) state;
	KlusterScan *scan = node->fdw_state;
	TupleTableSlot *slot = node->ss.ss_ScanTupleSlot;
	KlusterFetch fetched = KLUSTER_END;
	char **values;
	unsigned long *lengths;

	if (scan->is_early)
		follow_reader(scan);
	if (can_start_with_siblings(scan))
		start_with_siblings(scan);
	if (scan->merge != NULL && can_start_ahead(scan))
		kluster_start_merge(scan->merge);
	if (!scan->done && scan->result == NULL && scan->lookups != NULL && !scan->lookups->has_portions)
	{
		fetched = kluster_fetch_answer(scan, &values, &lengths);
		scan->done = fetched == KLUSTER_END;
		if (fetched == KLUSTER_ROW)
			return store_row(scan, slot, values, lengths);
	}
	if (!scan->done)
	{
		fetched = next_row(scan, &values, &lengths);
		if (fetched == KLUSTER_ROW)
			return store_row(scan, slot, values, lengths);
		scan->done = fetched == KLUSTER_END;
	}
	scan->later = fetched == KLUSTER_LATER;
	return ExecClearTuple(slot);
}

TupleTableSlot *
kluster_iterate_scan(ForeignScanState *node)
{
	const KlusterCandidates *candidates = ((KlusterScan *) node->fdw_state)->candidates;

	return candidates != NULL && candidates->queue != NULL ? kluster_next_queued(candidates->queue, read_row)
														   : read_row(&node->ss.ps);
}

void
kluster_rescan(ForeignScanState *node)
{
	KlusterScan *scan = node->fdw_state;

	if (scan != NULL)
		stop(scan);
}

void
kluster_abandon_scan(KlusterScan *scan)
{
	stop(scan);
	scan->done = true;
}

void
kluster_end_scan(ForeignScanState *node)
{
	KlusterScan *scan = node->fdw_state;

	if (scan == NULL)
		return;
	kluster_abandon_scan(scan);
	if (scan->candidates != NULL)
		kluster_end_found_store(scan->candidates->store);
	kluster_leave_snapshots(scan);
}

void
kluster_explain_indexes(const List *indexes, ExplainState *explain)
{
	List *names = NIL;
	const ListCell *cell;

	foreach(cell, indexes)
		names = lappend(names, unconstify(char *, quote_identifier(get_rel_name(lfirst_oid(cell)))));
	if (names != NIL)
		ExplainPropertyList("Index", names, explain);
}

static void
explain_route(List *private, ExplainState *explain)
{
	List *portions = list_nth(private, KLUSTER_SCAN_PORTIONS);
	int flags = portions == NIL ? 0 : intVal(list_nth(portions, KLUSTER_PORTION_FLAGS));

	kluster_explain_indexes(list_nth(private, KLUSTER_SCAN_INDEXES), explain);
	if ((flags & (KLUSTER_PORTIONS_TO_LIMIT | KLUSTER_PORTIONS_AS_NEEDED)) != 0)
		ExplainPropertyText("Portions",
							(flags & KLUSTER_PORTIONS_TO_LIMIT) != 0 ? "up to the limit" : "as needed",
							explain);
}

void
kluster_explain_scan(ForeignScanState *node, ExplainState *explain)
{
	List *private = ((ForeignScan *) node->ss.ps.plan)->fdw_private;
	int shard = intVal(list_nth(private, KLUSTER_SCAN_SHARD));

	ExplainPropertyText("Shard", shard == KLUSTER_ALL_SHARDS ? "any" : psprintf("%u", (uint32) shard),
						explain);
	explain_route(private, explain);
	kluster_explain_key_filters(node, explain);
	ExplainPropertyText("Remote SQL", kluster_query_show(list_nth(private, KLUSTER_SCAN_TEXT)), explain);
	if (node->fdw_state != NULL)
		kluster_explain_work(((KlusterScan *) node->fdw_state)->meter, explain);
}
