/*
 * row_lock.c: row locks for SELECT ... FOR UPDATE and similar statements.
 *
 * PostgreSQL locks a row only when the query returns it. Rows after a LIMIT, or excluded by a condition that
 * only PostgreSQL can check, are not locked. MySQL locks all rows that it reads. So the scan reads without
 * locks, and each returned row is then locked by its key. If it has changed meanwhile, PostgreSQL checks the
 * conditions again. FOR KEY SHARE ignores changes that leave the keys alone, and so returns the row as it was read.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "executor/executor.h"
#include "nodes/makefuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "remote/connection.h"
#include "base/quote.h"
#include "read/calls.h"
#include "read/consistent_read.h"
#include "read/indexes/index_use.h"
#include "read/own_changes.h"
#include "read/relation.h"
#include "read/row_identity.h"
#include "read/row_lock.h"
#include "read/scan.h"
#include "read/snapshot_rows.h"
#include "read/system_column.h"
#include "table/keys/overflow.h"
#include "table/mirrors.h"

/* For which there is room at first. */
#define FIRST_ROWS 100

typedef struct Candidate
{
	char *condition;
	uint64 digest; /* of the columns that the lock protects */
} Candidate;

typedef enum PlanItem
{
	PLAN_SELECT,
	PLAN_LOCKING,
	PLAN_STRENGTH
} PlanItem;

struct KlusterCandidates
{
	MemoryContext context;
	MemoryContext scratch;
	const char *select;
	const char *locking;
	bool shares_key;
	Bitmapset *unique; /* for FOR KEY SHARE: the columns of unique keys */
	char *row_column;  /* NULL: the rows have a key */
	int keys;
	AttrNumber *attributes;
	char **names;
	KlusterCodec **codecs;
	uint64 count;
	uint64 room;
	Candidate *rows;
};

/* A row that is locked later gets another ctid, which the query must not see. */
bool
kluster_can_lock_later(PlannerInfo *root, Index table)
{
	return kluster_has_row_keys(planner_rt_fetch(table, root)->relid) && !kluster_names_ctid(root, table);
}

bool kluster_plans_cursor = false;

bool
kluster_may_change_meanwhile(const PlannerInfo *root)
{
	return kluster_plans_cursor || root->parse->hasModifyingCTE || kluster_calls_volatile(root);
}

/*
 * Does a unique key find the row, which further conditions may then leave out? MySQL would wait for its lock before it checks them.
 * A lookup by the primary key does without the second request.
 */
static bool
may_wait_in_vain(RelOptInfo *rel)
{
	bool may = false;
	const ListCell *cell;

	foreach(cell, kluster_rel(rel)->uses)
	{
		const KlusterUse *use = lfirst(cell);

		if (!use->is_one_row || !bms_is_empty(use->outer))
			continue;
		if (use->index->is_primary)
			return false;
		may = may || list_length(rel->baserestrictinfo) > list_length(use->keys);
	}
	return may;
}

bool
kluster_locks_later(PlannerInfo *root)
{
	bool wanted = root->parse->limitCount != NULL || root->parse->limitOffset != NULL;
	ListCell *cell;

	if (root->rowMarks == NIL || root->parse->commandType != CMD_SELECT)
		return false;
	foreach(cell, root->rowMarks)
	{
		PlanRowMark *mark = lfirst_node(PlanRowMark, cell);
		RelOptInfo *rel =
			mark->strength == LCS_NONE || mark->isParent ? NULL : root->simple_rel_array[mark->rti];

		if (rel == NULL || rel->fdw_private == NULL || kluster_rel(rel)->table == NULL)
			continue;
		if (!kluster_can_lock_later(root, mark->rti))
			return false;
		/* The checks of foreign keys must also wait for rows that they cannot see yet. */
		wanted = wanted || kluster_rel(rel)->local != NIL ||
				 (mark->strength != LCS_FORKEYSHARE && may_wait_in_vain(rel));
	}
	return wanted || kluster_may_change_meanwhile(root);
}

List *
kluster_plan_candidates(const char *select, const char *locking, LockClauseStrength strength)
{
	return list_make3(makeString(pstrdup(select)), makeString(pstrdup(locking)), makeInteger(strength));
}

static void
take_keys(KlusterCandidates *candidates, Relation relation)
{
	Oid id = RelationGetRelid(relation);
	Bitmapset *keys = kluster_key_columns(id);
	int key = -1;

	candidates->attributes = palloc(sizeof(AttrNumber) * (bms_num_members(keys) + 1));
	candidates->names = palloc(sizeof(char *) * (bms_num_members(keys) + 1));
	candidates->codecs = palloc(sizeof(KlusterCodec *) * (bms_num_members(keys) + 1));
	while ((key = bms_next_member(keys, key)) >= 0)
	{
		candidates->attributes[candidates->keys] = (AttrNumber) key;
		candidates->names[candidates->keys] = kluster_column_name(id, (AttrNumber) key);
		candidates->codecs[candidates->keys] = kluster_column_codec(id, (AttrNumber) key);
		candidates->keys++;
	}
	if (candidates->keys == 0)
		candidates->row_column = kluster_table(id)->row_column;
}

KlusterCandidates *
kluster_begin_candidates(Relation relation, List *private)
{
	KlusterCandidates *candidates;

	if (private == NIL)
		return NULL;
	candidates = palloc0(sizeof(KlusterCandidates));
	candidates->context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster rows to lock", ALLOCSET_DEFAULT_SIZES);
	candidates->scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster row lock", ALLOCSET_SMALL_SIZES);
	candidates->select = strVal(list_nth(private, PLAN_SELECT));
	candidates->locking = strVal(list_nth(private, PLAN_LOCKING));
	candidates->shares_key = intVal(list_nth(private, PLAN_STRENGTH)) == LCS_FORKEYSHARE;
	if (candidates->shares_key)
		candidates->unique = kluster_unique_columns(RelationGetRelid(relation));
	take_keys(candidates, relation);
	return candidates;
}

static char *
condition_of(KlusterCandidates *candidates, TupleTableSlot *slot)
{
	StringInfoData out;

	initStringInfo(&out);
	if (candidates->row_column != NULL)
	{
		kluster_append_identifier(&out, candidates->row_column);
		appendStringInfo(&out, " = " UINT64_FORMAT, kluster_row_number(&slot->tts_tid));
	}
	for (int i = 0; i < candidates->keys; i++)
	{
		if (i > 0)
			appendStringInfoString(&out, " AND ");
		kluster_append_identifier(&out, candidates->names[i]);
		appendStringInfoString(&out, " = ");
		kluster_append_value(&out, candidates->codecs[i], slot->tts_values[candidates->attributes[i] - 1]);
	}
	return out.data;
}

static uint64
digest_of(const KlusterScan *scan, char **values, unsigned long *lengths)
{
	uint64 digest = 0;

	for (int i = 0; i < scan->fields; i++)
		if (!scan->candidates->shares_key ||
			(scan->attributes[i] > 0 && bms_is_member(scan->attributes[i], scan->candidates->unique)))
			digest = hash_combine64(digest, values[i] == NULL
												? 0
												: hash_bytes_extended((const unsigned char *) values[i],
																	  (int) lengths[i], 1));
	return digest;
}

static void
make_room(KlusterCandidates *candidates)
{
	if (candidates->count < candidates->room)
		return;
	candidates->room = Max(candidates->room * 2, FIRST_ROWS);
	candidates->rows = candidates->rows == NULL
						   ? MemoryContextAllocHuge(candidates->context, sizeof(Candidate) * candidates->room)
						   : repalloc_huge(candidates->rows, sizeof(Candidate) * candidates->room);
}

void
kluster_note_candidate(const KlusterScan *scan, TupleTableSlot *slot, char **values, unsigned long *lengths)
{
	KlusterCandidates *candidates = scan->candidates;
	MemoryContext caller = MemoryContextSwitchTo(candidates->scratch);

	make_room(candidates);
	candidates->rows[candidates->count].condition =
		MemoryContextStrdup(candidates->context, condition_of(candidates, slot));
	candidates->rows[candidates->count].digest = digest_of(scan, values, lengths);
	kluster_set_row_number(&slot->tts_tid, candidates->count);
	candidates->count++;
	MemoryContextSwitchTo(caller);
	MemoryContextReset(candidates->scratch);
}

/* Is this version of a locked row from this transaction? Then it differs from the committed one. */
static bool
is_own_version(const ForeignScanState *node, const Candidate *row, uint64 digest)
{
	KlusterScan *scan = node->fdw_state;
	KlusterResult *result;
	char **values;
	unsigned long *lengths;
	bool is_committed = false;

	if (!kluster_is_changed_since(linitial_oid(scan->relids), node->ss.ps.state->es_snapshot->curcid))
		return false;
	result = kluster_query(kluster_ddl_connection(kluster_reading_shard(scan->shard)),
						   psprintf("%s WHERE %s", scan->candidates->select, row->condition));
	while (kluster_fetch(result, &values, &lengths))
		is_committed = digest_of(scan, values, lengths) == digest;
	kluster_close(result);
	return !is_committed;
}

/*
 * Reads the row again with a lock. The slot stays empty if the row was deleted, is skipped because it is locked, or was
 * changed by this transaction after the query began.
 */
static void
read_locked(ForeignScanState *node, const Candidate *row, TupleTableSlot *slot, bool *updated)
{
	KlusterScan *scan = node->fdw_state;
	const char *sql =
		psprintf("%s WHERE %s%s", scan->candidates->select, row->condition, scan->candidates->locking);
	KlusterResult *result = kluster_query(kluster_scan_connection(scan, KLUSTER_WRITE), sql);
	char **values;
	unsigned long *lengths;
	uint64 digest = row->digest;

	ExecClearTuple(slot);
	if (kluster_fetch(result, &values, &lengths))
	{
		kluster_fill_slot(scan, slot, values, lengths);
		digest = digest_of(scan, values, lengths);
		ExecMaterializeSlot(slot);
		while (kluster_fetch(result, &values, &lengths))
			;
	}
	kluster_close(result);
	*updated = digest != row->digest;
	if (*updated && is_own_version(node, row, digest))
		ExecClearTuple(slot);
}

static void
lock_candidate(ForeignScanState *node, const Candidate *row, TupleTableSlot *slot, bool *updated)
{
	const KlusterScan *scan = node->fdw_state;
	const KlusterCandidates *candidates = scan->candidates;

	if (scan->reads_snapshot)
	{
		KlusterRows rows = kluster_rows_of(linitial_oid(scan->relids), row->condition);

		ExecClearTuple(slot);
		if (!kluster_lock_unchanged(&rows, candidates->shares_key ? KLUSTER_LOCK_KEY : KLUSTER_LOCK_ROW,
									candidates->locking))
			return;
	}
	/* In a snapshot, the row is only read again to find a change by this transaction. */
	if (candidates->select[0] == '\0')
		ExecStoreAllNullTuple(slot);
	else
		read_locked(node, row, slot, updated);
}

void
kluster_lock_row(EState *estate, ExecRowMark *mark, Datum row, TupleTableSlot *slot, bool *updated)
{
	ForeignScanState *node = mark->ermExtra;
	KlusterCandidates *candidates;
	MemoryContext caller;

	*updated = false;
	if (node == NULL)
		mark->ermExtra = node = kluster_scan_of(estate, mark->rti);
	candidates = ((KlusterScan *) node->fdw_state)->candidates;
	if (candidates == NULL)
	{
		/* The scan has already locked the row, and nothing uses the values in the slot. */
		ExecStoreAllNullTuple(slot);
		return;
	}
	caller = MemoryContextSwitchTo(candidates->scratch);
	lock_candidate(node, &candidates->rows[kluster_row_number((ItemPointer) DatumGetPointer(row))], slot,
				   updated);
	MemoryContextSwitchTo(caller);
	MemoryContextReset(candidates->scratch);
}

RowMarkType
kluster_row_mark_type(RangeTblEntry *entry, LockClauseStrength strength)
{
	switch (strength)
	{
		case LCS_NONE:
			break;
		case LCS_FORKEYSHARE:
			return ROW_MARK_KEYSHARE;
		case LCS_FORSHARE:
			return ROW_MARK_SHARE;
		case LCS_FORNOKEYUPDATE:
			return ROW_MARK_NOKEYEXCLUSIVE;
		case LCS_FORUPDATE:
			return ROW_MARK_EXCLUSIVE;
	}
	return ROW_MARK_COPY;
}
