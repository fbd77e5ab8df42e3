/*
 * next_statements.c: gives the parameters of a scan the values of coming rows, for a moment each.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "base/caught.h"
#include "base/compat.h"
#include "read/joins/lookups.h"

typedef struct Preview
{
	KlusterScan *scan;
	const KlusterKeySource *source;
	ExprContext *context;
	const KlusterRow *origin_row; /* NULL: the row is in `context` */
	bool is_current;			  /* the parameters have their values already */
	bool (*take)(const char *sql, void *argument);
	void *argument;
} Preview;

static ParamExecData *
parameter_of(const Preview *preview, int number)
{
	return &preview->context->ecxt_param_exec_vals[list_nth_int(preview->source->parameters, number)];
}

static void
set_parameter(const Preview *preview, int number)
{
	const KlusterKeySource *source = preview->source;
	const KlusterRow *row = preview->origin_row;
	ParamExecData *parameter = parameter_of(preview, number);
	int field;

	if (row == NULL)
	{
		parameter->value =
			ExecEvalExpr(list_nth(source->values, number), preview->context, &parameter->isnull);
		return;
	}
	field = list_nth_int(source->origin_fields, number);
	parameter->isnull = row->values[field] == NULL;
	if (!parameter->isnull)
		parameter->value =
			kluster_read_value(source->origin->codecs[field], row->values[field], row->lengths[field]);
}

/* NULL if the scan will not run for the row, or must send its statement alone. */
static const char *
statement_of(const Preview *preview)
{
	const char *sql;
	ListCell *cell;

	for (int i = 0; !preview->is_current && i < list_length(preview->source->parameters); i++)
		set_parameter(preview, i);
	foreach(cell, preview->source->prunings)
	{
		const KlusterPruning *pruning = lfirst(cell);

		if (!bms_is_member(pruning->child, kluster_matching_subplans(pruning->state)))
			return NULL;
	}
	sql = kluster_query_fill(preview->scan->query, preview->context);
	return preview->scan->query->has_error ? NULL : sql;
}

/*
 * The scan may never run for a row with a bad value, as in CASE WHEN n <> 0 THEN (SELECT ... WHERE id = 10 / n) END. If it
 * does, it raises the error itself. Only functions in C were called, which need no rollback.
 */
static const char *
try_statement_of(const Preview *preview)
{
	MemoryContext memory = CurrentMemoryContext;
	uint32 held = InterruptHoldoffCount;
	const char *volatile sql = NULL;

	PG_TRY();
	{
		sql = statement_of(preview);
	}
	PG_CATCH();
	{
		int category = ERRCODE_TO_CATEGORY(geterrcode());

		if (category != ERRCODE_DATA_EXCEPTION && category != ERRCODE_PROGRAM_LIMIT_EXCEEDED &&
			category != ERRCODE_SYNTAX_ERROR_OR_ACCESS_RULE_VIOLATION &&
			category != ERRCODE_FEATURE_NOT_SUPPORTED)
			PG_RE_THROW();
		MemoryContextSwitchTo(memory);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	return sql;
}

/* Returns false if no more statements are wanted. */
static bool
offer(const Preview *preview)
{
	MemoryContext caller = MemoryContextSwitchTo(preview->context->ecxt_per_tuple_memory);
	const char *sql =
		preview->scan->lookups->catches_errors ? try_statement_of(preview) : statement_of(preview);
	bool wants_more = sql == NULL || preview->take(sql, preview->argument);

	MemoryContextSwitchTo(caller);
	ResetExprContext(preview->context);
	CHECK_FOR_INTERRUPTS();
	return wants_more;
}

static bool
offer_buffer(const Preview *preview)
{
	for (int i = 0; kluster_peek_row(preview->source->buffer, i, preview->context); i++)
		if (!offer(preview))
			return false;
	return true;
}

static void
offer_origin(Preview *preview)
{
	const KlusterLookups *origin = preview->source->origin->lookups;
	ListCell *answer;
	ListCell *row;

	if (origin == NULL || origin->current < 0)
		return;
	for_each_from(answer, origin->answers, origin->current + 1)
	{
		const KlusterAnswer *coming = lfirst(answer);

		foreach(row, coming->is_used ? NIL : coming->rows)
		{
			preview->origin_row = lfirst(row);
			if (!offer(preview))
				return;
		}
	}
}

static const KlusterKeySource *
running_source(const KlusterLookups *lookups)
{
	const KlusterKeySource *latest = linitial(lookups->sources);
	ListCell *cell;

	foreach(cell, lookups->sources)
	{
		const KlusterKeySource *source = lfirst(cell);

		if (kluster_buffer_turn(source->buffer) > kluster_buffer_turn(latest->buffer))
			latest = source;
	}
	return latest;
}

static void
offer_all(KlusterScan *scan, bool with_current, bool (*take)(const char *sql, void *argument), void *argument)
{
	Preview preview = {
		.scan = scan,
		.source = running_source(scan->lookups),
		.context = CreateExprContext(scan->node->ss.ps.state),
		.is_current = with_current,
		.take = take,
		.argument = argument,
	};
	int count = list_length(preview.source->parameters);
	ParamExecData *current = palloc(sizeof(ParamExecData) * count);
	bool wants_more = !with_current || offer(&preview);

	for (int i = 0; i < count; i++)
		current[i] = *parameter_of(&preview, i);
	preview.is_current = false;
	if (wants_more && offer_buffer(&preview) && preview.source->origin != NULL)
		offer_origin(&preview);
	for (int i = 0; i < count; i++)
		*parameter_of(&preview, i) = current[i];
	FreeExprContext(preview.context, true);
}

void
kluster_next_statements(KlusterScan *scan, bool (*take)(const char *sql, void *argument), void *argument)
{
	offer_all(scan, false, take, argument);
}

void
kluster_pending_statements(KlusterScan *scan, bool (*take)(const char *sql, void *argument), void *argument)
{
	offer_all(scan, true, take, argument);
}
