/*
 * row_movement.c: changes that bring a row into another partition.
 *
 * PostgreSQL itself moves rows only between its own tables. But it also finds the right partition for a row
 * if a foreign data wrapper requests this. PostgreSQL treats it as an insert; the old row is deleted here.
 */
#include "postgres.h"

#include "access/tupconvert.h"
#include "executor/execPartition.h"
#include "executor/executor.h"
#include "executor/nodeModifyTable.h"
#include "commands/trigger.h"
#include "foreign/fdwapi.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "constraints/index_guard.h"
#include "read/locking/candidates.h"
#include "read/locking/locker.h"
#include "read/locking/stamps.h"
#include "table/part.h"
#include "write/batch.h"
#include "write/changed_rows.h"
#include "write/modify.h"
#include "write/row_movement.h"
#include "write/written_column.h"

static void
prepare_routing(ModifyTableState *state)
{
	MemoryContext caller;
	Relation root = state->rootResultRelInfo->ri_RelationDesc;

	if (state->mt_partition_tuple_routing != NULL)
		return;
	caller = MemoryContextSwitchTo(state->ps.state->es_query_cxt);
	state->mt_partition_tuple_routing = ExecSetupPartitionTupleRouting(state->ps.state, root);
	MemoryContextSwitchTo(caller);
}

void
kluster_end_routing(ModifyTableState *state)
{
	PartitionTupleRouting *routing = state->mt_partition_tuple_routing;

	if (state->ps.plan != NULL || routing == NULL)
		return;

	/* First, because each of its partitions comes here again. */
	state->mt_partition_tuple_routing = NULL;
	ExecCleanupTupleRouting(state, routing);
}

TupleTableSlot *
kluster_row_for(const ResultRelInfo *target, TupleDesc from, TupleTableSlot *row)
{
	TupleDesc columns = RelationGetDescr(target->ri_RelationDesc);
	TupleTableSlot *copy = MakeSingleTupleTableSlot(CreateTupleDescCopy(columns), &TTSOpsHeapTuple);

	(void) execute_attr_map_slot(kluster_map_columns(from, columns), row, copy);
	ExecMaterializeSlot(copy);
	copy->tts_tableOid = RelationGetRelid(target->ri_RelationDesc);
	return copy;
}

ResultRelInfo *
kluster_route_row(ModifyTableState *state, TupleDesc from, TupleTableSlot **row)
{
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(state->ps.state));
	ResultRelInfo *partition;

	prepare_routing(state);
	partition = ExecFindPartition(state, state->rootResultRelInfo, state->mt_partition_tuple_routing,
								  kluster_row_for(state->rootResultRelInfo, from, *row), state->ps.state);
	if (partition->ri_FdwRoutine == NULL || partition->ri_FdwRoutine->ExecForeignInsert != kluster_insert)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("UPDATE cannot move a row into \"%s\", which is not on a shard",
							   RelationGetRelationName(partition->ri_RelationDesc)),
						errhint("Delete the row and insert it again.")));
	*row = kluster_row_for(partition, from, *row);
	MemoryContextSwitchTo(caller);
	return partition;
}

ResultRelInfo *
kluster_other_part(ModifyTableState *state, ResultRelInfo *target, TupleTableSlot **row)
{
	TupleTableSlot *routed = *row;
	ResultRelInfo *partition;
	Oid table;

	if (target->ri_RootResultRelInfo == NULL || !target->ri_RelationDesc->rd_rel->relispartition ||
		ExecPartitionCheck(target, *row, state->ps.state, false))
		return NULL;
	table = kluster_table_of_part(RelationGetRelid(target->ri_RelationDesc));
	if (!OidIsValid(table))
		return NULL;
	partition = kluster_route_row(state, RelationGetDescr(target->ri_RelationDesc), &routed);
	if (kluster_table_of_part(RelationGetRelid(partition->ri_RelationDesc)) != table)
		return NULL;
	*row = routed;
	return partition;
}

/* As PostgreSQL executes an INSERT into the partition. False if a trigger has dropped the row. */
static bool
insert(EState *estate, ResultRelInfo *partition, TupleTableSlot *row)
{
	TriggerDesc *triggers = partition->ri_TrigDesc;
	TupleConstr *constraints = RelationGetDescr(partition->ri_RelationDesc)->constr;

	row->tts_tableOid = RelationGetRelid(partition->ri_RelationDesc);
	if (triggers != NULL && triggers->trig_insert_before_row && !ExecBRInsertTriggers(estate, partition, row))
		return false;
	if (constraints != NULL && constraints->has_generated_stored)
		ExecComputeStoredGenerated(partition, estate, row, CMD_INSERT);
	if (kluster_insert(estate, partition, row, NULL) != NULL)
		ExecARInsertTriggers(estate, partition, row, NIL, NULL);
	return true;
}

/* Takes the place of RETURNING, because PostgreSQL sets tableoid to the partition that the row has left. */
typedef struct Returning
{
	ProjectionInfo projection;
	ExprState *original;
	const KlusterModify *modify;
} Returning;

static Datum
project(ExprState *state, ExprContext *context, bool *is_null)
{
	const Returning *returning = state->evalfunc_private;

	if (OidIsValid(returning->modify->moved_to))
		context->ecxt_scantuple->tts_tableOid = returning->modify->moved_to;
	/* Since PostgreSQL 18 the flags say whether there is an old and a new row. */
	returning->original->flags = state->flags;
	return ExecEvalExpr(returning->original, context, is_null);
}

void
kluster_return_from(KlusterModify *modify, ResultRelInfo *target, Oid partition)
{
	Returning *returning;

	modify->moved_to = partition;
	if (!OidIsValid(partition) || target->ri_projectReturning == NULL ||
		target->ri_projectReturning->pi_state.evalfunc == project)
		return;
	returning = MemoryContextAlloc(modify->estate->es_query_cxt, sizeof(Returning));
	returning->projection = *target->ri_projectReturning;
	returning->projection.pi_state.evalfunc = project;
	returning->projection.pi_state.evalfunc_private = returning;
	returning->original = &target->ri_projectReturning->pi_state;
	returning->modify = modify;
	target->ri_projectReturning = &returning->projection;
}

/* Those who wait for the row find it by its lineage. */
static void
pass_birth(KlusterModify *inserter, const KlusterRowLocker *locker, const KlusterFoundRow *row)
{
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(inserter->estate));

	inserter->birth = MemoryContextStrdup(inserter->estate->es_query_cxt, kluster_rebirth_text(locker, row));
	MemoryContextSwitchTo(caller);
}

/* The inserter of a MERGE also gets new rows. */
static void
forget_birth(KlusterModify *inserter)
{
	if (inserter->birth != NULL)
		pfree(inserter->birth);
	inserter->birth = NULL;
}

static void
store_without_triggers(KlusterModify *inserter, ResultRelInfo *part, TupleTableSlot *row)
{
	(void) kluster_insert_row(inserter, row);
	forget_birth(inserter);
	kluster_note_stored(kluster_inserter(part), row);
	kluster_pass_guards(inserter->guards, row, NULL, inserter->estate);
}

void
kluster_store_updated(KlusterModify *modify, ResultRelInfo *target, ResultRelInfo *part, TupleTableSlot *row)
{
	KlusterModify *inserter = kluster_inserter(part);

	if (modify->candidates != NULL)
		pass_birth(inserter, modify->candidates->locker, modify->identity->locked);
	kluster_check_new_row(inserter, part, row);
	store_without_triggers(inserter, part, row);
	kluster_return_from(modify, target, RelationGetRelid(part->ri_RelationDesc));
}

/* The state of the part itself would skip or update a duplicate. */
static KlusterModify *
mover_of(ResultRelInfo *part)
{
	KlusterModify *own = part->ri_FdwState;
	MemoryContext caller;

	if (own->mover != NULL)
		return own->mover;
	caller = MemoryContextSwitchTo(own->estate->es_query_cxt);
	own->mover =
		kluster_new_modify(own->estate, part, kluster_inserted_columns(part->ri_RelationDesc, own->estate));
	own->mover->owner = own->owner;
	kluster_prepare_insert(own->mover, NULL, part);
	own->mover->collects = false;
	MemoryContextSwitchTo(caller);
	return own->mover;
}

void
kluster_move_existing(KlusterModify *modify, const char *condition, ResultRelInfo *part, TupleTableSlot *row)
{
	KlusterModify *mover = mover_of(part);

	kluster_check_row(mover, part, row, modify->estate);
	if (modify->table->has_stamps)
	{
		KlusterRowLocker *locker =
			kluster_row_locker(RelationGetRelid(modify->relation), "r0", LCS_FORUPDATE);
		KlusterFinder *finder = kluster_find_rows(locker, &(KlusterRowSearch){.condition = condition});
		const List *found = kluster_next_found(finder);

		KLUSTER_ASSERT(list_length(found) == 1);
		kluster_lock_rows(locker, found);
		pass_birth(mover, locker, linitial(found));
		kluster_end_finder(finder);
	}
	kluster_collect_change(modify->batch, &(KlusterRowChange){.condition = condition});
	store_without_triggers(mover, part, row);
}

bool
kluster_store_moved(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row)
{
	TupleTableSlot *stored = row;
	ResultRelInfo *partition =
		kluster_route_row(modify->state, RelationGetDescr(target->ri_RelationDesc), &stored);
	MemoryContext caller;
	bool is_stored;

	if (modify->candidates != NULL)
		pass_birth(kluster_inserter(partition), modify->candidates->locker, modify->identity->locked);
	is_stored = insert(modify->estate, partition, stored);
	forget_birth(kluster_inserter(partition));
	if (!is_stored)
		return false;
	kluster_return_from(modify, target, RelationGetRelid(partition->ri_RelationDesc));

	/* Triggers of its new partition may have changed it. */
	caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));
	ExecCopySlot(row, kluster_row_for(target, RelationGetDescr(partition->ri_RelationDesc), stored));
	MemoryContextSwitchTo(caller);
	return true;
}
