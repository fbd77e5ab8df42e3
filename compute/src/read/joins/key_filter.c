/*
 * key_filter.c: replaces the function of a node by one that also collects keys, and adds their conditions to statements.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "base/quote.h"
#include "read/joins/key_filter.h"
#include "read/joins/key_set.h"
#include "read/read_ahead.h"

/* In bytes; the condition of one scan. */
#define LEAST_TEXT (16 * 1024)
#define MOST_TEXT (2 * 1024 * 1024)

/* Above READ COMMITTED the statements are kept, and a transaction with too many must lock what it has read (read_set.h). */
#define MOST_KEPT_TEXT (128 * 1024)

typedef struct Collected
{
	const KlusterKeyFilter *filter;
	ExprState *key;
	KlusterKeySet *set;
	KlusterKeyCondition *last; /* for each scan, without the text */
} Collected;

typedef struct Collector
{
	dlist_node link;
	PlanState *node;
	ExecProcNodeMtd next_row; /* the node's own function */
	HashJoinState *hashing;
	ExprContext *context;
	List *collected;
	bool has_begun;
	bool is_complete;
	bool is_watching; /* for a new start of the join */
	MemoryContextCallback forget;
} Collector;

/* Of all running statements, in the order in which they were made. */
static dlist_head collectors = DLIST_STATIC_INIT(collectors);

static void
forget(void *argument)
{
	dlist_delete(&((Collector *) argument)->link);
}

static Collector *
find(const PlanState *node)
{
	dlist_iter at;

	dlist_foreach(at, &collectors) if (dlist_container(Collector, link, at.cur)->node ==
									   node) return dlist_container(Collector, link, at.cur);
	elog(ERROR, "no keys are collected from this node");
}

/* Otherwise the join would fetch an outer row before it builds its table, to see if there is any. */
static void
hash_first(Datum argument)
{
	Collector *collector = (Collector *) DatumGetPointer(argument);

	collector->is_watching = false;
	collector->hashing->hj_OuterNotEmpty = true;
}

static void
begin_keys(Collector *collector)
{
	ListCell *cell;

	collector->has_begun = true;
	collector->is_complete = false;
	foreach(cell, collector->collected)
		kluster_empty_key_set(((Collected *) lfirst(cell))->set);
	if (collector->hashing == NULL || collector->is_watching)
		return;
	/* ExecReScan() has no hook, but it calls these functions of the node. */
	RegisterExprContextCallback(collector->hashing->js.ps.ps_ExprContext, hash_first,
								PointerGetDatum(collector));
	collector->is_watching = true;
}

static void
add_keys(Collector *collector, TupleTableSlot *row)
{
	ExprContext *context = collector->context;
	MemoryContext caller = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
	ListCell *cell;

	context->ecxt_outertuple = context->ecxt_innertuple = row;
	foreach(cell, collector->collected)
	{
		Collected *collected = lfirst(cell);
		bool is_null;
		Datum key = ExecEvalExpr(collected->key, context, &is_null);

		if (!is_null)
			kluster_add_key(collected->set, key);
	}
	MemoryContextSwitchTo(caller);
	ResetExprContext(context);
}

/* Its caller reads all rows at once. So a call after the end is for a new hash table. */
static TupleTableSlot *
next_collected_row(PlanState *node)
{
	Collector *collector = find(node);
	TupleTableSlot *row;

	if (!collector->has_begun || collector->is_complete)
		begin_keys(collector);
	row = collector->next_row(node);
	if (TupIsNull(row))
		collector->is_complete = true;
	else
		add_keys(collector, row);
	return row;
}

static int
count_shards(const KlusterKeyFilter *filter)
{
	List *shards = NIL;
	ListCell *cell;

	foreach(cell, filter->scans)
	{
		const ForeignScan *plan = (ForeignScan *) ((const KlusterFiltered *) lfirst(cell))->node->ss.ps.plan;

		shards = list_append_unique_int(shards, intVal(list_nth(plan->fdw_private, KLUSTER_SCAN_SHARD)));
	}
	return list_length(shards);
}

static Collected *
make_collected(const KlusterKeyFilter *filter, int filters)
{
	Collected *collected = palloc(sizeof(Collected));
	Size room = work_mem * (Size) 1024 / 2 / filters;
	/* One statement runs on each shard at a time, and there are several copies of its text. */
	Size text = Min(room / 2 / count_shards(filter), MOST_TEXT);

	if (IsolationUsesXactSnapshot())
		text = Min(text, MOST_KEPT_TEXT / filters / list_length(filter->scans));
	text = Max(text, LEAST_TEXT);
	*collected = (Collected){
		.filter = filter,
		.key = ExecInitExpr(filter->key, NULL),
		.set = kluster_make_key_set(filter->codec, filter->key_type, room, text),
		.last = palloc0(sizeof(KlusterKeyCondition) * list_length(filter->scans)),
	};
	return collected;
}

void
kluster_collect_keys(PlanState *node, HashJoinState *hashing, List *filters)
{
	Collector *collector = palloc(sizeof(Collector));
	ListCell *cell;

	*collector = (Collector){
		.node = node,
		.next_row = node->ExecProcNodeReal,
		.hashing = hashing,
		.context = CreateExprContext(node->state),
		.forget = {forget, collector},
	};
	foreach(cell, filters)
		collector->collected =
			lappend(collector->collected, make_collected(lfirst(cell), list_length(filters)));
	dlist_push_tail(&collectors, &collector->link);
	MemoryContextRegisterResetCallback(node->state->es_query_cxt, &collector->forget);
	ExecSetExecProcNode(node, next_collected_row);
	if (hashing != NULL)
		hashing->hj_OuterNotEmpty = true;
	else
		kluster_read_ahead_at_start(node);
}

/* One filter of one scan. */
typedef struct Use
{
	Collector *collector;
	Collected *collected;
	const KlusterFiltered *filtered;
	KlusterKeyCondition *last;
} Use;

static List *
uses_in(Collector *collector, const ForeignScanState *node, List *uses)
{
	ListCell *filter;
	ListCell *scan;

	foreach(filter, collector->collected)
	{
		Collected *collected = lfirst(filter);

		foreach(scan, collected->filter->scans)
			if (((const KlusterFiltered *) lfirst(scan))->node == node)
			{
				Use *use = palloc(sizeof(Use));

				*use =
					(Use){collector, collected, lfirst(scan), &collected->last[foreach_current_index(scan)]};
				uses = lappend(uses, use);
			}
	}
	return uses;
}

static List *
uses_of(const ForeignScanState *node)
{
	List *uses = NIL;
	dlist_iter at;

	dlist_foreach(at, &collectors)
	{
		Collector *collector = dlist_container(Collector, link, at.cur);

		if (collector->node->state == node->ss.ps.state)
			uses = uses_in(collector, node, uses);
	}
	return uses;
}

bool
kluster_expects_keys(const KlusterScan *scan)
{
	return uses_of(scan->node) != NIL;
}

void
kluster_await_keys(const KlusterScan *scan)
{
	ListCell *cell;

	foreach(cell, uses_of(scan->node))
	{
		const Collector *collector = ((Use *) lfirst(cell))->collector;

		if (collector->hashing == NULL && !collector->has_begun)
			kluster_read_ahead(collector->node);
	}
}

/* A join that starts again with other inner rows drops its table. */
static bool
has_all_keys(const Collector *collector)
{
	return collector->is_complete && (collector->hashing == NULL || collector->hashing->hj_HashTable != NULL);
}

/* A row in which the bounds of a partition find their column. */
static ExprContext *
context_for_bounds(const KlusterKeyColumn *column)
{
	ExprContext *context = CreateStandaloneExprContext();
	TupleDesc columns = CreateTemplateTupleDesc(column->number);

	for (AttrNumber number = 1; number <= column->number; number++)
		TupleDescInitEntry(columns, number, NULL, get_atttype(column->relid, column->number), -1, 0);
	context->ecxt_scantuple = MakeSingleTupleTableSlot(columns, &TTSOpsVirtual);
	(void) ExecStoreAllNullTuple(context->ecxt_scantuple);
	return context;
}

static KlusterKeyCondition
condition_of(const Use *use, double rows)
{
	const KlusterKeyColumn *column = &use->filtered->column;
	const KlusterKeyFilter *filter = use->collected->filter;
	KlusterForm form = filter->codec->mapped.form;
	/* Equal values of these two can differ, for an expression in the key of a partitioned table. */
	List *bounds = form == KLUSTER_DECIMAL || form == KLUSTER_PADDED ? NIL : kluster_bounds_of_column(column);
	KlusterKeyDemand demand = {.column = column->text, .rows = rows, .bound_column = column->number};

	demand.distinct = demand.all_distinct =
		kluster_values_of_all_partitions(column, list_length(filter->scans));
	if (bounds != NIL)
	{
		demand.distinct = kluster_values_of_column(column);
		demand.bounds = ExecInitCheck((List *) expression_planner((Expr *) bounds), NULL);
		demand.context = context_for_bounds(column);
	}
	return kluster_key_condition(use->collected->set, &demand);
}

/* Where the conditions of a statement end; NULL if a further one would not just remove rows from its result. */
static const char *
end_of_conditions(const char *sql)
{
	static const char *const obstacles[] = {" UNION ", " LIMIT ", " OR "};
	static const char *const clauses[] = {" GROUP BY ", " HAVING ", " ORDER BY ", " FOR "};
	const char *from = kluster_find_outside(sql, " FROM ");
	const char *end = from + strlen(from);

	for (size_t i = 0; i < lengthof(obstacles); i++)
		if (*kluster_find_outside(from, obstacles[i]) != '\0')
			return NULL;
	for (size_t i = 0; i < lengthof(clauses); i++)
	{
		const char *clause = kluster_find_outside(from, clauses[i]);

		end = Min(end, clause);
	}
	return *from == '\0' ? NULL : end;
}

static const char *
with_conditions(const KlusterScan *scan, const char *sql, List *uses)
{
	const char *end = end_of_conditions(sql);
	bool has_where = *kluster_find_outside(sql, " WHERE ") != '\0';
	double rows = scan->node->ss.ps.plan->plan_rows;
	StringInfoData text;
	ListCell *cell;

	if (end == NULL)
		return sql;
	initStringInfo(&text);
	appendBinaryStringInfo(&text, sql, (int) (end - sql));
	foreach(cell, uses)
	{
		const Use *use = lfirst(cell);
		KlusterKeyCondition condition = {KLUSTER_KEYS_NOT_SENT};

		if (has_all_keys(use->collector))
			condition = condition_of(use, rows);
		*use->last = (KlusterKeyCondition){.form = condition.form, .keys = condition.keys};
		if (condition.form == KLUSTER_KEYS_NONE && scan->portions == NULL)
			return NULL;
		if (condition.form == KLUSTER_KEYS_NOT_SENT)
			continue;
		appendStringInfoString(&text, has_where ? " AND " : " WHERE ");
		appendStringInfoString(&text, condition.text);
		has_where = true;
		rows *= condition.share;
	}
	appendStringInfoString(&text, end);
	return text.data;
}

const char *
kluster_with_key_filters(const KlusterScan *scan, const char *sql)
{
	MemoryContext caller;
	List *uses;

	/* A first portion from the answers of lookups would have other rows than the later ones. */
	if (dlist_is_empty(&collectors) || (scan->portions != NULL && scan->lookups != NULL))
		return sql;
	caller = MemoryContextSwitchTo(scan->node->ss.ps.ps_ExprContext->ecxt_per_tuple_memory);
	uses = uses_of(scan->node);
	if (uses != NIL)
		sql = with_conditions(scan, sql, uses);
	MemoryContextSwitchTo(caller);
	return sql;
}

static const char *
outcome_of(const KlusterKeyCondition *condition)
{
	switch (condition->form)
	{
		case KLUSTER_KEYS_NONE:
			return "no keys";
		case KLUSTER_KEYS_LIST:
			return psprintf("list of %.0f", condition->keys);
		case KLUSTER_KEYS_BITMAP:
			return psprintf("bitmap of %.0f", condition->keys);
		case KLUSTER_KEYS_NOT_SENT:
			break;
	}
	return "not sent";
}

void
kluster_explain_key_filters(const ForeignScanState *node, ExplainState *explain)
{
	List *names = NIL;
	ListCell *cell;

	foreach(cell, uses_of(node))
	{
		const Use *use = lfirst(cell);
		const KlusterKeyColumn *column = &use->filtered->column;
		const char *name = quote_identifier(get_attname(column->relid, column->number, false));

		names = lappend(names,
						explain->analyze ? psprintf("%s (%s)", name, outcome_of(use->last)) : pstrdup(name));
	}
	if (names != NIL)
		ExplainPropertyList("Key Filter", names, explain);
}
