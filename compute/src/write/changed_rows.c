/*
 * changed_rows.c: a statement changes a row only once, also if several of its WITH queries reach the row.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_trigger.h"
#include "executor/executor.h"
#include "foreign/fdwapi.h"
#include "lib/ilist.h"
#include "parser/parsetree.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "write/changed_rows.h"
#include "write/inner_changes.h"
#include "write/modify.h"
#include "write/stored_row.h"
#include "write/transition.h"

typedef struct ChangedRows
{
	dlist_node link;
	EState *estate;
	Oid relid;
	KlusterRowSet *set;
	MemoryContextCallback forget;
} ChangedRows;

/* Stands between a ModifyTable and the node that delivers its rows. */
typedef struct Filter
{
	dlist_node link;
	ModifyTableState *state;
	ExecProcNodeMtd next_row;
	bool skips;
	AttrNumber whole_row; /* 0: the node does not deliver it */
	MemoryContextCallback forget;
} Filter;

/* Of all running statements. */
static dlist_head tables = DLIST_STATIC_INIT(tables);
static dlist_head filters = DLIST_STATIC_INIT(filters);

/* The table of the query, and those that inherit from it. The planner locks them later. */
static List *
tables_of(const Query *query)
{
	return find_all_inheritors(rt_fetch(query->resultRelation, query->rtable)->relid, NoLock, NULL);
}

static bool
has_before_triggers(const Query *query)
{
	Relation table = table_open(rt_fetch(query->resultRelation, query->rtable)->relid, NoLock);
	int event = query->commandType == CMD_INSERT   ? TRIGGER_TYPE_INSERT
				: query->commandType == CMD_UPDATE ? TRIGGER_TYPE_UPDATE
				: query->commandType == CMD_DELETE ? TRIGGER_TYPE_DELETE
												   : TRIGGER_TYPE_EVENT_MASK;
	bool has = false;

	for (int i = 0; table->trigdesc != NULL && i < table->trigdesc->numtriggers; i++)
		has |= (table->trigdesc->triggers[i].tgtype & event) != 0 &&
			   !TRIGGER_FOR_AFTER(table->trigdesc->triggers[i].tgtype);
	table_close(table, NoLock);
	return has;
}

static bool
changes_one_of(const Query *query, List *relids)
{
	ListCell *cell;
	bool changes = query->commandType != CMD_SELECT;

	foreach(cell, changes ? tables_of(query) : NIL)
		if (list_member_oid(relids, lfirst_oid(cell)))
			return true;
	return changes && has_before_triggers(query);
}

/* Only the outermost query can have WITH queries that change rows. */
bool
kluster_shares_table(PlannerInfo *root)
{
	const Query *own = root->parse;
	List *relids;
	int parts;
	ListCell *cell;

	while (root->parent_root != NULL)
		root = root->parent_root;
	if (!root->parse->hasModifyingCTE)
		return false;
	relids = tables_of(own);
	parts = changes_one_of(root->parse, relids);
	foreach(cell, root->parse->cteList)
		parts += changes_one_of(castNode(Query, lfirst_node(CommonTableExpr, cell)->ctequery), relids);
	return parts > 1;
}

static void
forget(void *argument)
{
	dlist_delete(&((ChangedRows *) argument)->link);
}

KlusterRowSet *
kluster_changed_rows(EState *estate, Oid relid)
{
	MemoryContext caller;
	ChangedRows *rows;
	dlist_iter at;

	dlist_foreach(at, &tables)
	{
		rows = dlist_container(ChangedRows, link, at.cur);
		if (rows->estate == estate && rows->relid == relid)
			return rows->set;
	}
	caller = MemoryContextSwitchTo(estate->es_query_cxt);
	rows = palloc0(sizeof(ChangedRows));
	*rows = (ChangedRows){.estate = estate,
						  .relid = relid,
						  .set = kluster_make_row_set(estate),
						  .forget = {forget, rows}};
	dlist_push_tail(&tables, &rows->link);
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &rows->forget);
	MemoryContextSwitchTo(caller);
	return rows->set;
}

void
kluster_begin_stored_rows(KlusterModify *modify)
{
	const PlannedStmt *statement = modify->estate->es_plannedstmt;
	bool may_meet_upsert = modify->upsert != NULL || (statement != NULL && statement->hasModifyingCTE);

	if (modify->changed != NULL || may_meet_upsert)
		modify->stored_key = kluster_key_identity(modify->relation);
	/* The numbers of new rows are not known. But a row that conflicts in a unique index has no equal. */
	if (modify->stored_key == NULL && may_meet_upsert && RelationGetIndexList(modify->relation) != NIL)
		modify->stored_key = kluster_whole_identity(modify->relation);
}

char *
kluster_stored_text(KlusterModify *modify, TupleTableSlot *row)
{
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));
	StringInfoData condition;

	initStringInfo(&condition);
	/* All values must not be taken for the key of an arbiter, which is in the same set. */
	appendStringInfoString(&condition, modify->stored_key->whole ? "ROW " : " WHERE ");
	kluster_append_key(&condition, modify->stored_key, row);
	MemoryContextSwitchTo(caller);
	return condition.data;
}

static bool
look_up(KlusterModify *modify, TupleTableSlot *row,
		bool (*use)(KlusterRowSet *set, const char *text, int length))
{
	const char *text = kluster_stored_text(modify, row);

	return use(kluster_changed_rows(modify->estate, RelationGetRelid(modify->relation)), text,
			   (int) strlen(text));
}

void
kluster_note_stored(KlusterModify *modify, TupleTableSlot *row)
{
	if (modify->stored_key != NULL)
		(void) look_up(modify, row, kluster_set_add);
	kluster_note_inner_row(modify->outer, row);
}

bool
kluster_was_stored(KlusterModify *modify, TupleTableSlot *row)
{
	return modify->stored_key != NULL && look_up(modify, row, kluster_set_has);
}

/* The state of a table whose rows have BEFORE triggers; otherwise NULL. */
static KlusterModify *
guarded(const ResultRelInfo *target)
{
	KlusterModify *modify = target->ri_FdwState;

	if (modify == NULL || target->ri_TrigDesc == NULL || target->ri_FdwRoutine == NULL ||
		target->ri_usesFdwDirectModify || target->ri_FdwRoutine->ExecForeignUpdate != kluster_update ||
		modify->identity == NULL || modify->identity->whole)
		return NULL;
	if (modify->owner->operation == CMD_DELETE)
		return target->ri_TrigDesc->trig_delete_before_row ? modify : NULL;
	/* An UPDATE deletes the rows that it moves. */
	return target->ri_TrigDesc->trig_update_before_row ||
				   (modify->changed != NULL && target->ri_TrigDesc->trig_delete_before_row)
			   ? modify
			   : NULL;
}

/* By the statement itself. Raises an error if an inner one has changed the row, before a trigger gets its outdated values. */
static bool
is_changed(ModifyTableState *state, TupleTableSlot *delivered)
{
	ResultRelInfo *target = state->resultRelInfo;
	bool found;
	KlusterModify *modify;
	MemoryContext caller;
	StringInfoData condition;
	bool is_null;

	if (AttributeNumberIsValid(state->mt_resultOidAttno))
		target = ExecLookupResultRelByOid(
			state, DatumGetObjectId(ExecGetJunkAttribute(delivered, state->mt_resultOidAttno, &is_null)),
			false, false);
	modify = guarded(target);
	if (modify == NULL || (modify->changed == NULL && !kluster_has_inner_changes(modify)))
		return false;
	caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));
	initStringInfo(&condition);
	appendStringInfoString(&condition, " WHERE ");
	kluster_append_identity(&condition, modify->identity, delivered);
	found = modify->changed != NULL && kluster_set_has(modify->changed, condition.data, condition.len);
	if (!found && AttributeNumberIsValid(modify->identity->whole_row) && kluster_has_inner_changes(modify))
	{
		HeapTupleData before = kluster_former_row(modify, target, delivered);

		/* PostgreSQL speaks of an update here, also for DELETE. */
		kluster_require_unchanged(modify, CMD_UPDATE, condition.data, &before);
	}
	MemoryContextSwitchTo(caller);
	return found;
}

/*
 * A sort or a join can have packed the former row. PostgreSQL would unpack it into the memory of the whole statement, which would then grow
 * with each row.
 */
static void
unpack_former_row(const Filter *filter, TupleTableSlot *delivered)
{
	bool is_null;
	Datum row = ExecGetJunkAttribute(delivered, filter->whole_row, &is_null);
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(filter->state->ps.state));

	if (!is_null)
		delivered->tts_values[filter->whole_row - 1] = PointerGetDatum(PG_DETOAST_DATUM(row));
	MemoryContextSwitchTo(caller);
}

static TupleTableSlot *
next_unchanged_row(PlanState *node)
{
	const Filter *filter = NULL;
	dlist_iter at;

	dlist_foreach(at, &filters) if (outerPlanState(dlist_container(Filter, link, at.cur)->state) == node)
		filter = dlist_container(Filter, link, at.cur);
	KLUSTER_ASSERT(filter != NULL);
	for (;;)
	{
		TupleTableSlot *row = filter->next_row(node);

		if (TupIsNull(row))
			return row;
		if (AttributeNumberIsValid(filter->whole_row))
			unpack_former_row(filter, row);
		if (!filter->skips || !is_changed(filter->state, row))
			return row;
		ResetPerTupleExprContext(node->state);
	}
}

static void
forget_filter(void *argument)
{
	dlist_delete(&((Filter *) argument)->link);
}

void
kluster_skip_changed_rows(ModifyTableState *state)
{
	MemoryContext context = state->ps.state->es_query_cxt;
	AttrNumber whole_row = ExecFindJunkAttributeInTlist(outerPlanState(state)->plan->targetlist, "wholerow");
	bool skips = false;
	Filter *filter;

	for (int i = 0; i < state->mt_nrels; i++)
		skips = skips || guarded(&state->resultRelInfo[i]) != NULL;
	if (!skips && !AttributeNumberIsValid(whole_row))
		return;
	filter = MemoryContextAlloc(context, sizeof(Filter));
	*filter = (Filter){.state = state,
					   .next_row = outerPlanState(state)->ExecProcNodeReal,
					   .skips = skips,
					   .whole_row = whole_row,
					   .forget = {forget_filter, filter}};
	dlist_push_tail(&filters, &filter->link);
	MemoryContextRegisterResetCallback(context, &filter->forget);
	ExecSetExecProcNode(outerPlanState(state), next_unchanged_row);
}
