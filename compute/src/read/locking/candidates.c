/* candidates.c: the rows that a scan has returned without locks. */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "base/quote.h"
#include "read/locking/candidates.h"
#include "read/locking/held_rows.h"
#include "read/locking/lock_plan.h"
#include "read/locking/lock_text.h"
#include "read/locking/stamps.h"
#include "read/own_changes.h"
#include "read/row_identity.h"
#include "read/scan.h"
#include "read/snapshot_rows.h"
#include "remote/connections/state.h"
#include "remote/connections/wire.h"
#include "remote/transactions/isolation.h"

typedef struct Place
{
	uint64 number; /* first, as the key */
	uint64 place;
} Place;

static Bitmapset *
unprotected_fields(const KlusterScan *scan, Oid relid)
{
	const Bitmapset *keys = kluster_protected_columns(relid);
	Bitmapset *fields = NULL;

	for (int i = 0; i < scan->fields; i++)
		if (scan->attributes[i] < 0 || !bms_is_member(scan->attributes[i], keys))
			fields = bms_add_member(fields, i);
	return fields;
}

KlusterCandidates *
kluster_begin_candidates(KlusterScan *scan, const List *plan)
{
	HASHCTL control = {.keysize = sizeof(uint64), .entrysize = sizeof(Place), .hcxt = CurrentMemoryContext};
	KlusterCandidates *candidates;
	KlusterRowLocker *locker;

	if (plan == NIL)
		return NULL;
	locker = kluster_row_locker(linitial_oid(scan->relids), strVal(list_nth(plan, KLUSTER_LOCK_ALIAS)),
								intVal(list_nth(plan, KLUSTER_LOCK_STRENGTH)));
	candidates = palloc(sizeof(KlusterCandidates));
	*candidates = (KlusterCandidates){.scan = scan,
									  .locker = locker,
									  .flags = intVal(list_nth(plan, KLUSTER_LOCK_FLAGS)),
									  .last_birth = kluster_new_birth(),
									  .rebirths = kluster_rebirths(),
									  .store = kluster_begin_found_store(scan->owner)};
	candidates->context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster locked rows", ALLOCSET_DEFAULT_SIZES);
	if (candidates->flags & KLUSTER_LOCKS_NAMED_CTID)
		candidates->places =
			hash_create("kluster numbered rows", 64, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	locker->policy = intVal(list_nth(plan, KLUSTER_LOCK_POLICY));
	locker->fields = strVal(list_nth(plan, KLUSTER_LOCK_FIELDS));
	locker->is_for_change = (candidates->flags & KLUSTER_LOCKS_FOR_CHANGE) != 0;
	locker->is_for_cursor = (candidates->flags & KLUSTER_LOCKS_FOR_CURSOR) != 0;
	locker->is_ordered = (candidates->flags & KLUSTER_LOCKS_IN_ORDER) != 0;
	locker->keeps_values = (candidates->flags & KLUSTER_LOCKS_WITH_OTHERS) != 0;
	if (locker->strength == LCS_FORKEYSHARE)
		locker->ignored = unprotected_fields(scan, locker->relid);
	return candidates;
}

bool
kluster_may_attempt(const KlusterCandidates *candidates)
{
	return candidates != NULL && (candidates->flags & KLUSTER_LOCKS_AT_ONCE) != 0 &&
		   !IsolationUsesXactSnapshot() && candidates->scan->order == NULL &&
		   candidates->scan->portions == NULL && candidates->scan->lookups == NULL &&
		   list_length(kluster_scans_of(candidates->scan->node->ss.ps.state)) == 1;
}

const char *
kluster_with_attempt(KlusterCandidates *candidates, const char *sql)
{
	const KlusterRowLocker *locker = candidates->locker;
	const char *from = kluster_find_outside(sql, " FROM ");
	Bitmapset *compared = NULL;

	for (int i = 0; i < candidates->scan->fields; i++)
		if (candidates->scan->attributes[i] > 0)
			compared = bms_add_member(compared, candidates->scan->attributes[i]);
	candidates->has_attempt = true;
	candidates->first_attempt =
		kluster_cached_connection(KLUSTER_DATA, locker->shard)->holds_locks ? 0 : kluster_round_trips + 1;
	return psprintf("%.*s, %s AS kluster_held%s", (int) (from - sql), sql,
					kluster_attempt_text(locker, locker->strength, compared), from);
}

/* NULL if a part is NULL, which only a table that a user has mapped can have. */
static char *
key_of(const KlusterCandidates *candidates, TupleTableSlot *slot)
{
	KlusterRowLocker *locker = candidates->locker;
	StringInfoData key;
	ListCell *cell;

	initStringInfo(&key);
	if (locker->key_numbers == NIL)
		appendStringInfo(&key, UINT64_FORMAT,
						 kluster_row_number(&slot->tts_tid) / candidates->scan->ctids.step);
	foreach(cell, locker->key_numbers)
	{
		bool is_null;
		Datum value = slot_getattr(slot, lfirst_int(cell), &is_null);

		if (is_null)
			return NULL;
		kluster_append_key_part(&key, locker, foreach_current_index(cell), value);
	}
	return key.data;
}

void
kluster_note_sent_candidates(KlusterCandidates *candidates)
{
	CommandId command = candidates->scan->node->ss.ps.state->es_snapshot->curcid;

	candidates->follows_own |= kluster_is_changed_since(candidates->locker->relid, command);
	candidates->follows_later |= kluster_is_changed_since(candidates->locker->relid, command + 1);
}

/* For a row of this transaction. UPDATE and DELETE know the updated ones, but only by their old keys (inner_changes.h). */
static bool
is_later_row(const KlusterCandidates *candidates, const KlusterFoundRow *row)
{
	const KlusterRowLocker *locker = candidates->locker;
	CommandId command = candidates->scan->node->ss.ps.state->es_snapshot->curcid;
	bool is_new = row->birth > candidates->last_birth;

	if (!candidates->follows_later)
		return is_new && !locker->is_for_change;
	return is_new || (row->birth < 0 && kluster_has_rebirths_since(locker->relid, candidates->rebirths)) ||
		   (!locker->is_for_change && !kluster_is_changed_before(locker->relid, command));
}

/*
 * A scan that locks cannot be sent outside of its transaction if it needs the snapshot or earlier changes. Most such scans never come
 * to the rows that were written since their statement began, so only these rows are refused.
 */
static void
refuse_later_row(const KlusterCandidates *candidates, const KlusterFoundRow *row)
{
	if (candidates->follows_own && row->version == kluster_own_version() && is_later_row(candidates, row))
		kluster_refuse_own_changes(candidates->locker->relid);
}

void
kluster_note_candidate(KlusterCandidates *candidates, TupleTableSlot *slot, char **values,
					   const unsigned long *lengths)
{
	const KlusterScan *scan = candidates->scan;
	KlusterFoundRow row = {.key = key_of(candidates, slot),
						   .digest =
							   kluster_digest_fields(candidates->locker, values, lengths, scan->fields)};
	uint64 number = kluster_row_number(&slot->tts_tid);
	uint64 place;

	for (int i = 0; i < scan->fields; i++)
		if (scan->attributes[i] == KLUSTER_BIRTH_ATTRIBUTE)
			row.birth = strtoi64(values[i], NULL, 10);
		else if (scan->attributes[i] == KLUSTER_VERSION_ATTRIBUTE)
			row.version = (TransactionId) strtoul(values[i], NULL, 10);
	refuse_later_row(candidates, &row);
	if (row.key == NULL || candidates->are_locked ||
		(candidates->has_attempt && values[scan->fields][0] == '1'))
		row.outcome = KLUSTER_LOCKED;
	else if (candidates->first_attempt == kluster_round_trips)
		kluster_cached_connection(KLUSTER_DATA, candidates->locker->shard)->holds_locks = false;
	candidates->first_attempt = 0;
	if (row.key == NULL)
		row.key = "NULL";
	else if (row.outcome == KLUSTER_LOCKED)
		kluster_note_held_row(candidates->locker, row.key);
	place = kluster_store_found(candidates->store, &row);
	if (candidates->places == NULL)
		kluster_set_row_number(&slot->tts_tid, place);
	else
		((Place *) hash_search(candidates->places, &number, HASH_ENTER, NULL))->place = place;
}

void
kluster_forget_wanted(KlusterCandidates *candidates)
{
	MemoryContextReset(candidates->context);
	candidates->rows = candidates->ctids = NIL;
	candidates->next = 0;
}

KlusterFoundRow *
kluster_want_candidate(KlusterCandidates *candidates, ItemPointer ctid)
{
	MemoryContext caller = MemoryContextSwitchTo(candidates->context);
	uint64 number = kluster_row_number(ctid);
	const Place *known = candidates->places == NULL
							 ? &(Place){.place = number}
							 : hash_search(candidates->places, &number, HASH_FIND, NULL);

	KLUSTER_ASSERT(known != NULL);
	candidates->rows = lappend(candidates->rows, kluster_load_found(candidates->store, known->place));
	candidates->ctids = lappend(candidates->ctids, memcpy(palloc(sizeof(*ctid)), ctid, sizeof(*ctid)));
	MemoryContextSwitchTo(caller);
	return llast(candidates->rows);
}

void
kluster_lock_wanted(KlusterCandidates *candidates)
{
	MemoryContext caller = MemoryContextSwitchTo(candidates->context);

	/* After a wait they would see the commit for which it has waited. */
	if (!candidates->has_asked)
		kluster_start_plain_scans(candidates->scan->node->ss.ps.state);
	candidates->has_asked = true;
	kluster_lock_rows(candidates->locker, candidates->rows);
	MemoryContextSwitchTo(caller);
}

const KlusterFoundRow *
kluster_locked_candidate(KlusterCandidates *candidates, ItemPointer ctid)
{
	const KlusterFoundRow *row;

	while (candidates->next < list_length(candidates->rows))
	{
		row = list_nth(candidates->rows, candidates->next);
		if (kluster_row_number(list_nth(candidates->ctids, candidates->next++)) == kluster_row_number(ctid))
			return row;
	}
	kluster_forget_wanted(candidates);
	row = kluster_want_candidate(candidates, ctid);
	kluster_lock_wanted(candidates);
	candidates->next = 1;
	return row;
}

static bool
is_committed(const KlusterRowLocker *locker, const KlusterFoundRow *row)
{
	const char *condition =
		kluster_found_condition(locker, list_make1(unconstify(KlusterFoundRow *, row)), KLUSTER_BY_KEY);
	KlusterResult *result = kluster_query(kluster_ddl_connection(locker->shard),
										  psprintf("SELECT %s FROM %s AS %s WHERE %s", locker->fields,
												   locker->name, locker->alias, condition));
	char **values;
	unsigned long *lengths;
	bool is = false;

	while (kluster_fetch(result, &values, &lengths))
		is = kluster_digest_fields(locker, values, lengths, kluster_columns(result)) == row->digest;
	kluster_close(result);
	return is;
}

bool
kluster_is_own_change(const KlusterCandidates *candidates, const KlusterFoundRow *row)
{
	const KlusterRowLocker *locker = candidates->locker;
	MemoryContext caller = MemoryContextSwitchTo(candidates->context);
	bool is_own =
		row->has_changed &&
		kluster_is_changed_since(locker->relid, candidates->scan->node->ss.ps.state->es_snapshot->curcid) &&
		(locker->table->has_stamps ? row->version == kluster_own_version() : !is_committed(locker, row));

	MemoryContextSwitchTo(caller);
	return is_own;
}

/* PostgreSQL checks the rows of the other tables in a join from copies, which have no ctid and no xmin. */
static void
require_complete_copies(EState *estate)
{
	ListCell *cell;

	foreach(cell, kluster_scans_of(estate))
	{
		const KlusterScan *scan = lfirst(cell);
		const ExecRowMark *mark = ExecFindRowMark(estate, ((Scan *) scan->node->ss.ps.plan)->scanrelid, true);

		for (int i = 0; mark != NULL && mark->markType == ROW_MARK_COPY &&
						((ForeignScan *) scan->node->ss.ps.plan)->fsSystemCol && i < scan->fields;
			 i++)
			if (scan->attributes[i] < 0)
				kluster_raise_concurrent_update();
	}
}

void
kluster_store_locked(const KlusterCandidates *candidates, const KlusterFoundRow *row, ItemPointer ctid,
					 TupleTableSlot *slot)
{
	MemoryContext caller = MemoryContextSwitchTo(candidates->context);

	if (row->has_changed)
		require_complete_copies(candidates->scan->node->ss.ps.state);
	kluster_fill_slot(candidates->scan, slot, row->values, row->lengths);
	ExecMaterializeSlot(slot);
	slot->tts_tid = *ctid;
	slot->tts_tableOid = candidates->locker->relid;
	MemoryContextSwitchTo(caller);
}
