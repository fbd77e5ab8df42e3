/* merge_plan.c: takes a MERGE past the planner and the start of the executor. */
#include "postgres.h"

#include "access/sysattr.h"
#include "executor/nodeModifyTable.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"

#include "base/compat.h"
#include "read/system_column.h"
#include "table/table_shape.h"
#include "write/merge/merge_plan.h"

static void
refuse(const char *clause)
{
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("MERGE with %s is not supported for sharded tables", clause)));
}

static void
check_actions(const Query *merge)
{
	Bitmapset *used = NULL;
	const ListCell *cell;

	if (merge->returningList != NIL)
		refuse("RETURNING");
	foreach(cell, merge->mergeActionList)
		if (KLUSTER_IS_BY_SOURCE(lfirst_node(MergeAction, cell)))
			refuse("WHEN NOT MATCHED BY SOURCE");
	/* The actions get a copy of the row, which has only its values. */
	pull_varattnos((Node *) merge->mergeActionList, merge->resultRelation, &used);
	for (AttrNumber column = TableOidAttributeNumber + 1; column < 0; column++)
		if (bms_is_member(column - FirstLowInvalidHeapAttributeNumber, used))
			kluster_refuse_system_column(rt_fetch(merge->resultRelation, merge->rtable)->relid, column);
}

static bool
has_only_managed_targets(PlannerInfo *root, const ModifyTablePath *path)
{
	const ListCell *cell;

	foreach(cell, path->resultRelations)
		if (!kluster_is_managed(planner_rt_fetch(lfirst_int(cell), root)->relid))
			return false;
	return true;
}

void
kluster_admit_merge_paths(PlannerInfo *root, RelOptInfo *final)
{
	ListCell *cell;

	foreach(cell, root->parse->commandType == CMD_MERGE ? final->pathlist : NIL)
		if (has_only_managed_targets(root, lfirst_node(ModifyTablePath, cell)))
		{
			check_actions(root->parse);
			lfirst_node(ModifyTablePath, cell)->operation = CMD_DELETE;
		}
}

void
kluster_restore_merge(ModifyTableState *state, ResultRelInfo *target, int flags)
{
	const ResultRelInfo *named = state->rootResultRelInfo;
	ModifyTable *plan = (ModifyTable *) state->ps.plan;

	if (plan->mergeActionLists == NIL)
		return;
	KLUSTER_PREPARE_ALL_GENERATED(target, state->ps.state);
	if (state->operation == CMD_MERGE)
		return;
	/* The plan itself may be cached. */
	plan = memcpy(palloc(sizeof(ModifyTable)), plan, sizeof(ModifyTable));
	state->ps.plan = &plan->plan;
	state->operation = plan->operation = CMD_MERGE;
	if ((flags & EXEC_FLAG_EXPLAIN_ONLY) == 0)
		state->mt_transition_capture =
			MakeTransitionCaptureState(named->ri_TrigDesc, RelationGetRelid(named->ri_RelationDesc),
									   CMD_MERGE);
}
