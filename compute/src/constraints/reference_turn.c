/*
 * reference_turn.c: runs the actions and checks for logged changes in PostgreSQL's order.
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/trigger.h"
#include "executor/executor.h"
#include "miscadmin.h"

#include "base/assertion.h"
#include "constraints/after_trigger.h"
#include "constraints/deferred_key.h"
#include "constraints/reference_step.h"
#include "constraints/reference_turn.h"

static void take_turn(void *argument);

/* An action of PostgreSQL's own foreign keys, which a rule can lead here, has none. */
static bool
has_trigger_queue(const KlusterKeyLogs *statement)
{
	return (statement->estate->es_top_eflags & EXEC_FLAG_SKIP_TRIGGERS) == 0;
}

static void
add_turn(KlusterKeyLogs *statement, int changes)
{
	MemoryContext caller = MemoryContextSwitchTo(statement->estate->es_query_cxt);

	statement->turns = lappend_int(statement->turns, changes);
	statement->is_open = changes > 0;
	if (statement->carrier == NULL)
		statement->carrier = kluster_make_carrier(statement->estate, take_turn, statement);
	MemoryContextSwitchTo(caller);
	if (has_trigger_queue(statement))
		ExecASTruncateTriggers(statement->estate, statement->carrier);
}

/* New values are checked after the last turn, unless the triggers of their own rows or the actions of another WITH query or WHEN clause would run before that. */
static bool
needs_turn(const KlusterKeyLog *log)
{
	const PlannedStmt *planned = log->statement->estate->es_plannedstmt;

	if (log->reference->at_referenced)
		return true;
	if (log->statement->acting != NULL || kluster_is_deferred_key(log->reference->key))
		return false;
	return log->meets_triggers ||
		   (planned != NULL && (planned->hasModifyingCTE || planned->commandType == CMD_MERGE));
}

void
kluster_append_change(KlusterKeyLog *log, const KlusterKeyChange *change)
{
	KlusterKeyLogs *statement = log->statement;
	MemoryContext caller;

	kluster_store_change(log, change);
	if (!needs_turn(log))
		return;
	caller = MemoryContextSwitchTo(log->context);
	statement->queue = lappend(statement->queue, log);
	MemoryContextSwitchTo(caller);
	if (statement->is_open)
		llast_int(statement->turns)++;
	else
		add_turn(statement, 1);
}

static void
pass_changes(KlusterKeyLogs *statement, int count)
{

	KLUSTER_ASSERT(statement->passed + count <= list_length(statement->queue));
	for (int i = 0; i < count; i++)
		((KlusterKeyLog *) list_nth(statement->queue, statement->passed + i))->due++;
	statement->acting_in = GetCurrentSubTransactionId();
	for (int i = 0; i < count; i++)
		kluster_pass_change(list_nth(statement->queue, statement->passed++));
}

static void
enforce(KlusterKeyLogs *statement, int count)
{
	ListCell *cell;

	kluster_begin_reference_queries();
	if (count > 0)
		pass_changes(statement, count);
	if (statement->passed == list_length(statement->queue))
	{
		statement->queue = NIL;
		statement->passed = 0;
	}
	foreach(cell, statement->logs)
	{
		KlusterKeyLog *log = lfirst(cell);

		if (statement->queue == NIL && log->count > 0)
			kluster_check_rest(log);
		log->has_asked = log->keeps_order = false;
		kluster_forget_reference_plans(log->reference);
	}
	kluster_end_reference_queries();
}

static void
take_turn(void *argument)
{
	KlusterKeyLogs *statement = argument;
	int count = list_nth_int(statement->turns, statement->taken++);

	if (count == 0)
	{
		statement->has_mark = false;
		kluster_end_round(statement->estate);
		return;
	}
	if (!statement->has_mark)
		add_turn(statement, 0);
	statement->has_mark = true;
	kluster_enter_round(statement->estate);
	enforce(statement, count);
}

static bool
has_changes(const KlusterKeyLogs *statement)
{
	ListCell *cell;

	foreach(cell, statement->logs)
		if (((const KlusterKeyLog *) lfirst(cell))->count > 0)
			return true;
	return false;
}

void
kluster_begin_turns(KlusterKeyLogs *statement)
{
	if (statement->queue == NIL && has_changes(statement))
		enforce(statement, 0);
	while (statement->queue != NIL && !has_trigger_queue(statement))
		take_turn(statement);
}
