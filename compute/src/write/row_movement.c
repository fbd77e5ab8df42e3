/*
 * row_movement.c: UPDATE that moves a row to another partition.
 *
 * PostgreSQL itself moves rows only between its own tables. But it also finds the right partition for a row
 * if a foreign data wrapper requests this. PostgreSQL treats it as an insert; the old row is deleted here.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "access/tupconvert.h"
#include "executor/execPartition.h"
#include "executor/executor.h"
#include "executor/nodeModifyTable.h"
#include "commands/trigger.h"
#include "foreign/fdwapi.h"
#include "utils/rel.h"

#include "read/locking/candidates.h"
#include "read/locking/stamps.h"
#include "write/modify.h"
#include "write/row_movement.h"

static void
prepare_routing(ModifyTableState *state)
{
	MemoryContext caller;
	Relation root = state->rootResultRelInfo->ri_RelationDesc;

	if (state->mt_partition_tuple_routing != NULL)
		return;
	caller = MemoryContextSwitchTo(state->ps.state->es_query_cxt);
	state->mt_partition_tuple_routing = ExecSetupPartitionTupleRouting(state->ps.state, root);
	if (state->mt_root_tuple_slot == NULL)
		state->mt_root_tuple_slot = table_slot_create(root, NULL);
	MemoryContextSwitchTo(caller);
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

static void
take_returning(const KlusterModify *modify, ResultRelInfo *target)
{
	Returning *returning;

	if (target->ri_projectReturning->pi_state.evalfunc == project)
		return;
	returning = MemoryContextAlloc(modify->estate->es_query_cxt, sizeof(Returning));
	returning->projection = *target->ri_projectReturning;
	returning->projection.pi_state.evalfunc = project;
	returning->projection.pi_state.evalfunc_private = returning;
	returning->original = &target->ri_projectReturning->pi_state;
	returning->modify = modify;
	target->ri_projectReturning = &returning->projection;
}

/* Gives the caller the row as it was stored: triggers of its new partition may have changed it. */
static void
return_stored(KlusterModify *modify, TupleTableSlot *returned, TupleTableSlot *stored)
{
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));
	TupleTableSlot *copy =
		MakeSingleTupleTableSlot(CreateTupleDescCopy(stored->tts_tupleDescriptor), &TTSOpsVirtual);

	/* By way of a copy, because the stored values can point into the returned row. */
	ExecCopySlot(copy, stored);
	(void) execute_attr_map_slot(kluster_map_columns(copy->tts_tupleDescriptor,
													 returned->tts_tupleDescriptor),
								 copy, returned);
	MemoryContextSwitchTo(caller);
	ExecMaterializeSlot(returned);
}

/* Those who wait for the row find it by its lineage. An inserter of an UPDATE gets no other rows. */
static void
pass_birth(const KlusterModify *modify, KlusterModify *inserter)
{
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));

	if (inserter->birth != NULL)
		pfree(inserter->birth);
	inserter->birth =
		MemoryContextStrdup(modify->estate->es_query_cxt,
							kluster_rebirth_text(modify->candidates->locker, modify->identity->locked));
	MemoryContextSwitchTo(caller);
}

bool
kluster_store_moved(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row)
{
	ModifyTableState *state = modify->state;
	EState *estate = modify->estate;
	TupleConversionMap *map = ExecGetChildToRootMap(target);
	TupleTableSlot *returned = row;
	ResultRelInfo *partition;

	prepare_routing(state);
	if (map != NULL)
		row = execute_attr_map_slot(map->attrMap, row, state->mt_root_tuple_slot);
	partition =
		ExecFindPartition(state, state->rootResultRelInfo, state->mt_partition_tuple_routing, row, estate);
	if (partition->ri_FdwRoutine == NULL || partition->ri_FdwRoutine->ExecForeignInsert != kluster_insert)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("UPDATE cannot move a row into \"%s\", which is not on a shard",
							   RelationGetRelationName(partition->ri_RelationDesc)),
						errhint("Delete the row and insert it again.")));
	map = kluster_map_to_partition(partition, estate);
	if (map != NULL)
		row = execute_attr_map_slot(map->attrMap, row, partition->ri_PartitionTupleSlot);
	if (modify->candidates != NULL)
		pass_birth(modify, kluster_inserter(partition));
	if (!insert(estate, partition, row))
		return false;
	modify->moved_to = RelationGetRelid(partition->ri_RelationDesc);
	if (target->ri_projectReturning != NULL)
		take_returning(modify, target);
	return_stored(modify, returned, row);
	return true;
}
