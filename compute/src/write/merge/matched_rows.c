/* matched_rows.c: chooses the action of each matched row, locks the row, and changes it. */
#include "postgres.h"

#include "executor/nodeModifyTable.h"
#include "foreign/fdwapi.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "read/joins/effects.h"
#include "read/locking/lock_ahead.h"
#include "read/scan.h"
#include "write/batch.h"
#include "write/drawn_values.h"
#include "write/inner_changes.h"
#include "write/merge/matched_rows.h"
#include "write/modify.h"
#include "write/modify_state.h"
#include "write/pending.h"
#include "write/recheck.h"
#include "write/stored_row.h"
#include "write/transition.h"

/* Entries among the changed rows: for keys that such a row has had or has got, and for those with which the join has found one. */
#define USED_KEY " WHERE "
#define FOUND_KEY "found "

typedef struct Merge
{
	ModifyTableState *state;
	bool locks_ahead;
} Merge;

typedef struct Match
{
	TupleTableSlot *source; /* the row of the join */
	TupleTableSlot *joined; /* the same, or what a second check has made of it */
	ResultRelInfo *target;
	KlusterModify *modify;
	ItemPointer ctid;
	HeapTupleData before;
	const MergeActionState *action;
	TupleTableSlot *after; /* NULL unless it is computed for an UPDATE */
} Match;

/* False if the row of the join has none of the target. */
static bool
read_match(ModifyTableState *state, TupleTableSlot *joined, Match *match)
{
	const KlusterIdentity *junk = ((KlusterModify *) state->resultRelInfo->ri_FdwState)->identity;
	MemoryContext caller;
	bool is_null;

	match->ctid = (ItemPointer) DatumGetPointer(ExecGetJunkAttribute(joined, junk->ctid, &is_null));
	if (is_null)
		return false;
	match->joined = joined;
	match->target = kluster_target_of_row(state, joined);
	match->modify = match->target->ri_FdwState;
	caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(state->ps.state));
	match->before = kluster_former_row(match->modify, match->target, joined);
	MemoryContextSwitchTo(caller);
	/* A join can have packed it, and later steps would unpack it into the memory of the whole statement. */
	joined->tts_values[junk->whole_row - 1] = PointerGetDatum(match->before.t_data);
	return true;
}

/* False if there is nothing to do, for which PostgreSQL takes no lock. */
static bool
choose_action(Match *match)
{
	ExprContext *context = match->modify->owner->ps.ps_ExprContext;
	const ListCell *cell;

	ExecStoreHeapTupleDatum(PointerGetDatum(match->before.t_data), match->target->ri_oldTupleSlot);
	context->ecxt_scantuple = match->target->ri_oldTupleSlot;
	context->ecxt_scantuple->tts_tableOid = match->before.t_tableOid;
	context->ecxt_innertuple = match->source;
	context->ecxt_outertuple = NULL;
	match->after = NULL;
	foreach(cell, KLUSTER_MATCHED_ACTIONS(match->target))
	{
		match->action = lfirst(cell);
		if (ExecQual(match->action->mas_whenqual, context))
			return match->action->mas_action->commandType != CMD_NOTHING;
	}
	return false;
}

static bool
deletes(const Match *match)
{
	return match->action->mas_action->commandType == CMD_DELETE;
}

static bool
has_before_trigger(const Match *match)
{
	const TriggerDesc *triggers = match->target->ri_TrigDesc;

	return triggers != NULL &&
		   (deletes(match) ? triggers->trig_delete_before_row : triggers->trig_update_before_row);
}

/* Chooses the action, and does all that PostgreSQL does before it asks for the lock. */
static bool
prepare_action(Match *match)
{
	if (!choose_action(match))
		return false;
	if (match->target->ri_WithCheckOptions != NIL)
		ExecWithCheckOptions(deletes(match) ? WCO_RLS_MERGE_DELETE_CHECK : WCO_RLS_MERGE_UPDATE_CHECK,
							 match->target, match->target->ri_oldTupleSlot, match->modify->estate);
	if (!deletes(match))
		match->after = ExecProject(match->action->mas_proj);
	return true;
}

static bool
assigns_key(const KlusterModify *modify, const MergeAction *action)
{
	return bms_overlap_list(modify->protected, action->updateColnos);
}

/* The values of a BEFORE trigger are not known yet, so PostgreSQL goes by the assigned columns. */
static bool
changes_key(Match *match)
{
	MemoryContext caller;
	bool changes;

	if (!assigns_key(match->modify, match->action->mas_action))
		return deletes(match);
	if (has_before_trigger(match))
		return true;
	if (match->after == NULL)
		match->after = ExecProject(match->action->mas_proj);
	caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(match->modify->estate));
	changes = bms_overlap(kluster_changed_columns(match->modify, &match->before, match->after),
						  match->modify->protected);
	MemoryContextSwitchTo(caller);
	return changes;
}

static void
end_row(ModifyTableState *state)
{
	ResetPerTupleExprContext(state->ps.state);
	ResetExprContext(state->ps.ps_ExprContext);
}

static void
want_row(KlusterRowQueue *queue, TupleTableSlot *row, void *argument)
{
	const Merge *merge = argument;
	Match match = {.source = row};

	if (read_match(merge->state, row, &match) && choose_action(&match))
	{
		bool is_exclusive = changes_key(&match);

		kluster_queue_candidate(queue, match.modify->candidates, match.ctid)->changes_key = is_exclusive;
	}
	end_row(merge->state);
}

static const KlusterFoundRow *
lock_row(const Merge *merge, Match *match)
{
	KlusterCandidates *candidates = match->modify->candidates;

	if (!merge->locks_ahead)
	{
		kluster_forget_wanted(candidates);
		kluster_want_candidate(candidates, match->ctid)->changes_key = changes_key(match);
		kluster_lock_wanted(candidates);
	}
	return match->modify->identity->locked = kluster_locked_candidate(candidates, match->ctid);
}

/* For the action that was chosen after a wait. */
static void
strengthen_lock(Match *match, const KlusterFoundRow *locked)
{
	KlusterFoundRow row = {locked->key, locked->birth, locked->version, locked->digest, .changes_key = true};
	MemoryContext caller;

	if (locked->changes_key || !changes_key(match))
		return;
	caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(match->modify->estate));
	kluster_lock_rows(match->modify->candidates->locker, list_make1(&row));
	MemoryContextSwitchTo(caller);
	KLUSTER_ASSERT(row.outcome == KLUSTER_LOCKED);
}

static void
complete_new_row(const Match *match)
{
	const TupleConstr *constraints = RelationGetDescr(match->target->ri_RelationDesc)->constr;

	match->after->tts_tableOid = match->before.t_tableOid;
	if (constraints != NULL && constraints->has_generated_stored)
		ExecComputeStoredGenerated(match->target, match->modify->estate, match->after, CMD_UPDATE);
}

/* PostgreSQL checks a new row before it learns that the old one is outdated. */
static void
check_discarded_row(const Match *match)
{
	if (deletes(match) || has_before_trigger(match))
		return;
	complete_new_row(match);
	kluster_check_unlocked_row(match->modify, match->target, match->after);
}

static void
raise_second_time(EState *estate)
{
	/* An earlier row may only have got the key of this one. Its error comes first. */
	kluster_send_pending(estate);
	kluster_await_rows(estate);
	ereport(ERROR,
			(errcode(ERRCODE_CARDINALITY_VIOLATION), errmsg("MERGE command cannot affect row a second time"),
			 errhint("Ensure that not more than one source row matches any one target row.")));
}

static char *
name_of(const Match *match, const char *prefix)
{
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(match->modify->estate));
	StringInfoData name;

	initStringInfo(&name);
	appendStringInfoString(&name, prefix);
	kluster_append_identity(&name, match->modify->identity, match->joined);
	MemoryContextSwitchTo(caller);
	return name.data;
}

/* Raises an error if the statement, or one of its functions or triggers, has changed the row. */
static void
require_first_change(const Match *match, const char *prefix)
{
	KlusterModify *modify = match->modify;
	const char *name = name_of(match, prefix);
	bool is_second = kluster_set_has(modify->changed, name, (int) strlen(name));

	if (!is_second && (modify->inner == NULL || !kluster_is_inner_change(modify, name_of(match, USED_KEY))))
		return;
	check_discarded_row(match);
	if (is_second)
		raise_second_time(modify->estate);
	kluster_raise_triggered_change(has_before_trigger(match) ? CMD_UPDATE : CMD_MERGE);
}

/* This and the next function return false if a trigger has skipped the row. */
static bool
update_row(ModifyTableState *state, Match *match)
{
	EState *estate = state->ps.state;
	ResultRelInfo *target = match->target;

	ExecMaterializeSlot(match->after);
	if (has_before_trigger(match) &&
		!kluster_fire_before_update(estate, target, &match->before, match->after))
		return false;
	complete_new_row(match);
	if (kluster_update(estate, target, match->after, match->joined) == NULL)
		return false;
	ExecARUpdateTriggers(estate, target, NULL, NULL, NULL, &match->before, match->after, NIL,
						 state->mt_transition_capture, false);
	if (target->ri_WithCheckOptions != NIL)
		ExecWithCheckOptions(WCO_VIEW_CHECK, target, match->after, estate);
	state->mt_merge_updated++;
	return true;
}

static bool
delete_row(ModifyTableState *state, Match *match)
{
	EState *estate = state->ps.state;
	ResultRelInfo *target = match->target;

	if ((has_before_trigger(match) && !kluster_fire_before_delete(estate, target, &match->before)) ||
		kluster_delete(estate, target, ExecGetReturningSlot(estate, target), match->joined) == NULL)
		return false;
	ExecARDeleteTriggers(estate, target, NULL, &match->before, state->mt_transition_capture, false);
	state->mt_merge_deleted++;
	return true;
}

/* False if another transaction has deleted the row, or has changed it so that it does not match any more. */
static bool
merge_match(const Merge *merge, Match *match)
{
	ModifyTableState *state = merge->state;
	KlusterModify *found_by = match->modify;
	const KlusterFoundRow *locked;
	const char *found_as;

	if (!prepare_action(match))
		return true;
	locked = lock_row(merge, match);
	if (locked->outcome == KLUSTER_MISSED)
	{
		require_first_change(match, FOUND_KEY);
		check_discarded_row(match);
		return false;
	}
	found_as = name_of(match, FOUND_KEY);
	if (locked->has_changed && !kluster_is_own_change(found_by->candidates, locked))
	{
		TupleTableSlot *newest;

		/* Otherwise its former key can belong to another row by now. */
		if (!locked->has_moved)
			require_first_change(match, USED_KEY);
		check_discarded_row(match);
		newest = kluster_check_row_again(state, found_by, match->joined);
		if (newest == NULL || !read_match(state, newest, match))
			return false;
		if (!prepare_action(match))
			return true;
		strengthen_lock(match, locked);
	}
	require_first_change(match, USED_KEY);
	if (!(deletes(match) ? delete_row(state, match) : update_row(state, match)))
		return true;
	(void) kluster_set_add(found_by->changed, found_as, (int) strlen(found_as));
	if (state->canSetTag)
		state->ps.state->es_processed++;
	return true;
}

static TupleTableSlot *
pass_row(TupleTableSlot *row, void *argument)
{
	const Merge *merge = argument;
	Instrumentation *join = outerPlanState(merge->state)->instrument;
	Match match = {.source = row};

	if (!read_match(merge->state, row, &match) || !merge_match(merge, &match))
		return row;
	/* EXPLAIN computes the skipped rows from those of the join. */
	if (join != NULL)
		InstrUpdateTupleCount(join, 1);
	end_row(merge->state);
	return NULL;
}

static bool
is_repeatable(void *expression)
{
	return !contain_volatile_functions(expression) && !contain_subplans(expression);
}

/* want_row() computes the conditions and new keys a further time, and the join runs ahead. No function must be able to tell. */
static bool
may_lock_ahead(ModifyTableState *state, KlusterCalls calls)
{
	bool could_notice =
		contain_volatile_functions(linitial(((ModifyTable *) state->ps.plan)->mergeActionLists));
	const ListCell *cell;

	for (int i = 0; i < state->mt_nrels; i++)
	{
		const KlusterModify *modify = state->resultRelInfo[i].ri_FdwState;

		could_notice |= modify->has_triggers;
		foreach(cell, KLUSTER_MATCHED_ACTIONS(&state->resultRelInfo[i]))
		{
			const MergeAction *action = lfirst_node(MergeActionState, cell)->mas_action;

			if (!is_repeatable(action->qual) ||
				(assigns_key(modify, action) && !is_repeatable(action->targetList)))
				return false;
		}
	}
	return calls.volatiles == 0 && !(could_notice && kluster_node_effects(outerPlanState(state)).is_volatile);
}

/* PostgreSQL does this only for the partitions to which it routes a row. A table with children is a target twice. */
static void
begin_inserts(ModifyTableState *state)
{
	ResultRelInfo *named = state->rootResultRelInfo;
	const ResultRelInfo *changed;

	if ((state->mt_merge_subcommands & MERGE_INSERT) == 0 || named->ri_FdwRoutine == NULL)
		return;
	kluster_begin_insert(state, named);
	changed = ExecLookupResultRelByOid(state, RelationGetRelid(named->ri_RelationDesc), true, false);
	if (changed != NULL)
		kluster_inserter(named)->earlier = ((KlusterModify *) changed->ri_FdwState)->batch;
}

static void
take_rows_of(PlanState *node, KlusterCalls calls)
{
	ModifyTableState *state = (ModifyTableState *) node;
	PlanState *join = outerPlanState(node);
	Merge *merge;

	if (!IsA(node, ModifyTableState) || state->operation != CMD_MERGE ||
		state->resultRelInfo->ri_FdwRoutine == NULL)
		return;
	begin_inserts(state);
	kluster_find_candidates(state);
	/* Without the identity of a row, PostgreSQL takes it as not matched. */
	for (int i = 0; i < state->mt_nrels; i++)
		state->resultRelInfo[i].ri_RowIdAttNo = InvalidAttrNumber;
	/* The functions of the actions can force changes out, which the join must not find. */
	if (calls.volatiles > 0 && kluster_has_repeated_scan(join) && !kluster_node_effects(join).is_volatile)
		kluster_read_ahead_with_draws(join);
	merge = palloc(sizeof(Merge));
	*merge = (Merge){state, may_lock_ahead(state, calls)};
	kluster_add_lock_step(join, &(KlusterLockStep){KLUSTER_LOCKED_ROWS, merge->locks_ahead ? want_row : NULL,
												   pass_row, merge});
}

void
kluster_take_matched_rows(QueryDesc *query, KlusterCalls calls)
{
	MemoryContext caller = MemoryContextSwitchTo(query->estate->es_query_cxt);
	ListCell *cell;

	take_rows_of(query->planstate, calls);
	foreach(cell, query->estate->es_auxmodifytables)
		if (lfirst(cell) != query->planstate)
			take_rows_of(lfirst(cell), calls);
	MemoryContextSwitchTo(caller);
}
