/*
 * batch.c: collects the rows of an UPDATE, a DELETE or an upsert, and sends them.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "executor/executor.h"
#include "parser/parsetree.h"
#include "utils/datum.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/settings.h"
#include "read/locking/stamps.h"
#include "table/table_shape.h"
#include "write/batch.h"
#include "write/batch_text.h"
#include "write/sending/deferral.h"

/* The copies of the rows also have the columns that are not written. */
#define COPIED_BYTES (4 * KLUSTER_STATEMENT_BYTES)

/* What can refuse a change on the shard. */
typedef struct Constraints
{
	Bitmapset *primary; /* attribute numbers */
	Bitmapset *unique;
} Constraints;

struct KlusterBatch
{
	KlusterModify *modify;
	Constraints *constraints; /* NULL: not needed yet */
	TupleTableSlot *slot;
	int most_rows;
	KlusterBatch *
		deletions; /* of a MERGE, whose actions alternate. They go first, and free their keys. NULL: in this batch */
	bool is_busy; /* with adding or sending rows; both can run queries */

	MemoryContext context; /* of all that follows */
	KlusterBatchRows rows;
	List *copies;				  /* of the new rows; NIL for a DELETE */
	KlusterAssignment **assigned; /* for each written column; NULL while no row changes it */
	Bitmapset *changed;
	List *births;  /* an expression for each row (stamps.h) ... */
	char *rebirth; /* ... which is this one if a key changes; NULL: none does */
	Size text_bytes;
	Size copied_bytes;
};

/* FOR UPDATE skips the rows that other parts of its statement have changed, and it asks the shard for them (candidates.h). */
static bool
locks_beside(const PlannedStmt *statement, Oid relid)
{
	const ListCell *cell;

	foreach(cell, statement->hasModifyingCTE ? statement->rowMarks : NIL)
	{
		const PlanRowMark *mark = lfirst(cell);

		if (mark->strength != LCS_NONE && rt_fetch(mark->rti, statement->rtable)->relid == relid)
			return true;
	}
	return false;
}

static KlusterBatch *
new_batch(KlusterModify *modify)
{
	KlusterBatch *batch = palloc0(sizeof(KlusterBatch));
	Oid relid = RelationGetRelid(modify->relation);

	batch->modify = modify;
	modify->protected = kluster_protected_columns(relid);
	batch->most_rows = !kluster_is_managed(relid) || locks_beside(modify->estate->es_plannedstmt, relid)
						   ? 1
						   : kluster_batch_size;
	batch->slot =
		ExecInitExtraTupleSlot(modify->estate, RelationGetDescr(modify->relation), &TTSOpsHeapTuple);
	batch->context = AllocSetContextCreate(CurrentMemoryContext, "kluster batch", ALLOCSET_DEFAULT_SIZES);
	batch->rows.table = modify->table;
	return batch;
}

KlusterBatch *
kluster_begin_batch(KlusterModify *modify)
{
	KlusterBatch *batch = new_batch(modify);

	if (modify->owner->operation == CMD_MERGE)
		batch->deletions = new_batch(modify);
	return batch;
}

Bitmapset *
kluster_changed_columns(const KlusterModify *modify, HeapTuple before, TupleTableSlot *after)
{
	TupleDesc description = RelationGetDescr(modify->relation);
	Datum *values = palloc(sizeof(Datum) * (description->natts + 1));
	bool *nulls = palloc(sizeof(bool) * (description->natts + 1));
	const Bitmapset *stored = kluster_stored_attributes(modify->columns);
	Bitmapset *changed = NULL;

	heap_deform_tuple(before, description, values, nulls);
	slot_getallattrs(after);
	for (int number = -1; (number = bms_next_member(stored, number)) >= 0;)
	{
		int i = number - 1;

		if (nulls[i] != after->tts_isnull[i] ||
			(!nulls[i] &&
			 !datum_image_eq(values[i], after->tts_values[i], TupleDescAttr(description, i)->attbyval,
							 TupleDescAttr(description, i)->attlen)))
			changed = bms_add_member(changed, i + 1);
	}
	return changed;
}

static bool
has_rows(const KlusterBatch *batch)
{
	return batch != NULL && batch->rows.conditions != NIL && !batch->is_busy;
}

bool
kluster_batch_waits(const KlusterBatch *batch)
{
	return batch != NULL && (has_rows(batch) || has_rows(batch->deletions));
}

/* Brings the literals of a column up to the last row. It is left out as long as no row changes it, which saves its index entries. */
static void
add_literals(KlusterBatch *batch, int number)
{
	KlusterModify *modify = batch->modify;
	const KlusterWrittenColumn *column = list_nth(modify->columns, number);
	KlusterAssignment *assignment = batch->assigned[number];

	if (assignment == NULL)
	{
		assignment = batch->assigned[number] = palloc0(sizeof(KlusterAssignment));
		assignment->name = column->name;
	}
	for (int row = list_length(assignment->literals); row < list_length(batch->copies); row++)
	{
		StringInfoData literal;

		MemoryContextSwitchTo(modify->scratch);
		initStringInfo(&literal);
		if (ExecFetchSlotHeapTuple(batch->slot, false, NULL) != list_nth(batch->copies, row))
			ExecStoreHeapTuple(list_nth(batch->copies, row), batch->slot, false);
		kluster_append_written(&literal, column, batch->slot);
		MemoryContextSwitchTo(batch->context);
		assignment->literals = lappend(assignment->literals, pstrdup(literal.data));
		batch->text_bytes += literal.len + 2 * strlen(list_nth(batch->rows.conditions, row));
		MemoryContextReset(modify->scratch);
	}
}

static void
add_birth(KlusterBatch *batch, bool changes_key)
{
	if (changes_key && batch->rebirth == NULL)
		batch->rebirth = kluster_rebirth_text(kluster_row_locker(RelationGetRelid(batch->modify->relation),
																 "r0", LCS_FORUPDATE),
											  NULL);
	batch->text_bytes += changes_key ? strlen(batch->rebirth) : 0;
	batch->births = lappend(batch->births, changes_key ? batch->rebirth : KLUSTER_BIRTH);
}

static void
assign_stamps(KlusterBatch *batch)
{
	KlusterAssignment *stamps = palloc(sizeof(KlusterAssignment) * 2);
	char *version = psprintf("%u", kluster_own_version());

	stamps[0] = (KlusterAssignment){KLUSTER_BIRTH, batch->births};
	stamps[1] = (KlusterAssignment){KLUSTER_ROW_VERSION, NIL};
	for (int i = 0; i < list_length(batch->births); i++)
		stamps[1].literals = lappend(stamps[1].literals, version);
	batch->rows.assignments =
		batch->rebirth == NULL ? list_make1(&stamps[1]) : list_make2(&stamps[0], &stamps[1]);
}

static void
add_values(KlusterBatch *batch, const KlusterRowChange *change)
{
	HeapTuple copy = ExecCopySlotHeapTuple(change->after);
	const ListCell *cell;

	if (batch->copies == NIL)
		batch->assigned = palloc0(sizeof(KlusterAssignment *) * list_length(batch->modify->columns));
	batch->copies = lappend(batch->copies, copy);
	batch->copied_bytes += copy->t_len;
	batch->changed = bms_add_members(batch->changed, change->changed);
	if (batch->modify->table->has_stamps)
		add_birth(batch, bms_overlap(change->changed, batch->modify->protected));
	ExecStoreHeapTuple(copy, batch->slot, false);
	foreach(cell, batch->modify->columns)
		if (bms_overlap(((const KlusterWrittenColumn *) lfirst(cell))->sources, batch->changed))
			add_literals(batch, foreach_current_index(cell));
}

void
kluster_collect_change(KlusterBatch *batch, const KlusterRowChange *change)
{
	KlusterModify *modify = batch->modify;
	MemoryContext caller;

	kluster_send_interfering(modify);
	if (change->after == NULL && batch->deletions != NULL)
		batch = batch->deletions;
	if (has_rows(batch) && (batch->copies == NIL) != (change->after == NULL))
		kluster_send_waiting(modify->estate, modify);
	if (batch->rows.conditions == NIL)
		kluster_begin_waiting(modify);
	caller = MemoryContextSwitchTo(batch->context);
	batch->is_busy = true;
	batch->rows.conditions = lappend(batch->rows.conditions, pstrdup(change->condition));
	batch->text_bytes += strlen(change->condition);
	if (change->after != NULL)
		add_values(batch, change);
	batch->is_busy = false;
	MemoryContextSwitchTo(caller);
	if (list_length(batch->rows.conditions) >= batch->most_rows ||
		batch->text_bytes >= KLUSTER_STATEMENT_BYTES || batch->copied_bytes >= COPIED_BYTES)
		kluster_send_waiting(modify->estate, modify);
}

static const Constraints *
constraints_of(KlusterBatch *batch)
{
	Relation relation = batch->modify->relation;
	MemoryContext caller;
	Constraints *constraints;
	ListCell *cell;

	if (batch->constraints != NULL)
		return batch->constraints;
	caller = MemoryContextSwitchTo(batch->modify->estate->es_query_cxt);
	constraints = batch->constraints = palloc0(sizeof(Constraints));
	constraints->primary = kluster_key_columns(RelationGetRelid(relation));
	foreach(cell, RelationGetIndexList(relation))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (index->rd_index->indisunique)
			constraints->unique =
				bms_add_members(constraints->unique, kluster_index_definition(index)->sources);
		index_close(index, AccessShareLock);
	}
	MemoryContextSwitchTo(caller);
	return constraints;
}

/* Those of the primary key come last. Returns their number. */
static int
list_assignments(KlusterBatch *batch, const Bitmapset *primary)
{
	List *last = NIL;
	const ListCell *cell;

	if (batch->births != NIL)
		assign_stamps(batch);
	else if (batch->changed == NULL)
		add_literals(batch, 0);
	foreach(cell, batch->modify->columns)
	{
		KlusterAssignment *assignment = batch->assigned[foreach_current_index(cell)];

		if (assignment == NULL)
			continue;
		if (bms_is_member(((const KlusterWrittenColumn *) lfirst(cell))->attribute, primary))
			last = lappend(last, assignment);
		else
			batch->rows.assignments = lappend(batch->rows.assignments, assignment);
	}
	batch->rows.assignments = list_concat(batch->rows.assignments, last);
	return list_length(last);
}

static KlusterChange
change_of(const KlusterBatch *batch, const char *sql, int rows)
{
	return (KlusterChange){
		.shard = batch->modify->table->shard,
		.relation = RelationGetRelid(batch->modify->relation),
		.operation = batch->copies == NIL ? CMD_DELETE : CMD_UPDATE,
		.estate = batch->modify->estate,
		.sql = sql,
		.names_key = true,
		.rows = rows,
		.replay = kluster_changes_global_key(batch->modify->written_keys, batch->changed)
					  ? KLUSTER_NEEDS_REPLAY
					  : KLUSTER_ALLOWS_REPLAY,
	};
}

static KlusterSingle *
single_of(const KlusterBatch *batch, int number)
{
	KlusterSingle *single = palloc(sizeof(KlusterSingle));

	single->sql = kluster_single_text(&batch->rows, number);
	single->row = batch->copies == NIL ? NULL : list_nth(batch->copies, number);
	return single;
}

static void
send_single(KlusterBatch *batch, int number)
{
	KlusterChange change = change_of(batch, kluster_single_text(&batch->rows, number), 1);

	if (batch->modify->defers)
	{
		/* Only for the row, in case of an error. */
		change.singles = batch->copies == NIL ? NIL : list_make1(single_of(batch, number));
		kluster_defer(batch->modify->estate, &change);
		return;
	}
	if (batch->copies != NIL)
		change.row = ExecStoreHeapTuple(list_nth(batch->copies, number), batch->slot, false);
	if (number == list_length(batch->rows.conditions) - 1)
		change.references = batch->modify->references;
	(void) kluster_change(&change);
}

static void
send_together(KlusterBatch *batch, const Constraints *constraints)
{
	bool is_ordered = bms_overlap(batch->changed, constraints->unique);
	KlusterChange change =
		change_of(batch, kluster_batch_text(&batch->rows, is_ordered), list_length(batch->rows.conditions));

	change.hint = KLUSTER_BATCH_HINT;
	change.references = batch->modify->references;
	for (int i = 0; is_ordered && i < change.rows; i++)
		change.singles = lappend(change.singles, single_of(batch, i));
	if (batch->modify->defers)
		kluster_defer(batch->modify->estate, &change);
	else
	{
		kluster_change_later(&change);
		batch->modify->unanswered = true;
	}
}

void
kluster_send_batch(KlusterBatch *batch)
{
	MemoryContext caller;
	const Constraints *constraints;
	int changed_keys = 0;

	if (batch != NULL)
		kluster_send_batch(batch->deletions);
	if (!has_rows(batch))
		return;
	batch->is_busy = true;
	kluster_before_change(batch->modify);
	constraints = list_length(batch->rows.conditions) > 1 ? constraints_of(batch) : NULL;
	caller = MemoryContextSwitchTo(batch->context);
	if (batch->copies != NIL)
		changed_keys = list_assignments(batch, constraints == NULL ? NULL : constraints->primary);
	if (constraints == NULL || changed_keys > 1)
		for (int i = 0; i < list_length(batch->rows.conditions); i++)
			send_single(batch, i);
	else
		send_together(batch, constraints);
	MemoryContextSwitchTo(caller);
	ExecClearTuple(batch->slot);
	MemoryContextReset(batch->context);
	*batch = (KlusterBatch){.modify = batch->modify,
							.constraints = batch->constraints,
							.slot = batch->slot,
							.most_rows = batch->most_rows,
							.deletions = batch->deletions,
							.context = batch->context,
							.rows = {.table = batch->rows.table}};
}
