/*
 * proposal_search.c: locks the existing rows of many proposals, and inserts the others.
 *
 * PostgreSQL takes these locks in the order of the rows, so upserts of sorted rows never wait for each other in a circle. Here they can.
 * So after a deadlock both are repeated, if the transaction had done nothing on the shard before.
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "access/htup_details.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/caught.h"
#include "base/quote.h"
#include "read/row_digest.h"
#include "read/snapshot_rows.h"
#include "remote/connections/failure.h"
#include "remote/connections/settle.h"
#include "remote/transactions/isolation.h"
#include "remote/transactions/transaction.h"
#include "table/mirrors.h"
#include "write/arbiter.h"
#include "write/duplicates.h"
#include "write/proposal.h"
#include "write/stored_row.h"
#include "write/upsert.h"

/* Other sessions can insert further rows between each search and its INSERT. */
#define MOST_SEARCHES 5

#define MOST_DEADLOCKS 100

/* Existing rows beyond this size are read again when their turn has come. */
#define EXISTING_BYTES (8 * KLUSTER_STATEMENT_BYTES)

typedef struct Entry
{
	KlusterRowDigest key;
	KlusterProposal *proposal;
} Entry;

typedef struct Search
{
	KlusterModify *modify;
	KlusterArbiter *arbiter;
	const char *locking; /* the clause for existing rows */
	TupleTableSlot *slot;
	HTAB *by_key;
	List *proposals; /* without those that repeat a key */
	List *found;	 /* the keys of the existing rows */
	Size bytes;
} Search;

static KlusterProposal *
with_key_of(KlusterModify *modify, HTAB *by_key, TupleTableSlot *row)
{
	KlusterArbiter *arbiter = modify->searcher;
	KlusterRowDigest digest;
	const Entry *entry;

	if (!kluster_make_key(modify, arbiter, row))
		return NULL;
	digest = kluster_row_digest(arbiter->values.data, arbiter->values.len);
	entry = hash_search(by_key, &digest, HASH_FIND, NULL);
	return entry == NULL ? NULL : entry->proposal;
}

static HTAB *
keys_for(const List *batch, const KlusterModify *table)
{
	const ListCell *cell;

	foreach(cell, batch)
		if (((const KlusterProposal *) lfirst(cell))->modify == table)
			return ((const KlusterProposal *) lfirst(cell))->by_key;
	return NULL;
}

bool
kluster_is_stored_later(const KlusterProposal *proposal, KlusterModify *table, TupleTableSlot *row)
{
	HTAB *by_key = table == proposal->modify ? proposal->by_key : keys_for(*proposal->batch, table);
	const KlusterProposal *other = by_key == NULL ? NULL : with_key_of(table, by_key, row);

	return other != NULL && other->fate == KLUSTER_STORED && other->position > proposal->position;
}

static Search
begin_search(KlusterModify *modify, const List *proposals)
{
	HASHCTL control = {.keysize = sizeof(KlusterRowDigest),
					   .entrysize = sizeof(Entry),
					   .hcxt = CurrentMemoryContext};
	Search search = {.modify = modify, .arbiter = modify->searcher};
	const ListCell *cell;

	search.locking = modify->upsert != NULL ? " FOR UPDATE" : " FOR SHARE";
	search.slot =
		MakeSingleTupleTableSlot(CreateTupleDescCopy(RelationGetDescr(modify->relation)), &TTSOpsHeapTuple);
	search.by_key = hash_create("kluster proposals", list_length(proposals), &control,
								HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	foreach(cell, proposals)
	{
		KlusterProposal *proposal = lfirst(cell);

		proposal->by_key = search.by_key;
		if (proposal->key != NULL)
		{
			KlusterRowDigest digest = kluster_row_digest(proposal->key, (int) strlen(proposal->key));
			bool is_repeated;
			Entry *entry = hash_search(search.by_key, &digest, HASH_ENTER, &is_repeated);

			if (is_repeated)
				continue;
			entry->proposal = proposal;
		}
		search.proposals = lappend(search.proposals, proposal);
	}
	return search;
}

/* If the key of an existing row has another text, its proposal seems to be new. Then the INSERT fails, and leaves it undecided. */
static void
take_rows(Search *search, KlusterConnection *connection, const char *sql)
{
	KlusterModify *modify = search->modify;
	KlusterResult *result = kluster_query(connection, sql);
	char **fields;
	unsigned long *lengths;

	while (kluster_fetch(result, &fields, &lengths))
	{
		MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));
		HeapTuple row = kluster_form_stored_row(modify, fields, lengths);
		KlusterProposal *proposal =
			with_key_of(modify, search->by_key, ExecStoreHeapTuple(row, search->slot, false));

		MemoryContextSwitchTo(caller);
		if (proposal != NULL && proposal->fate == KLUSTER_MISSING)
		{
			search->bytes += row->t_len;
			search->found = lappend(search->found, proposal->key);
			proposal->existing = search->bytes <= EXISTING_BYTES ? heap_copytuple(row) : NULL;
			proposal->fate = proposal->existing != NULL ? KLUSTER_EXISTS : KLUSTER_UNDECIDED;
		}
		ExecClearTuple(search->slot);
		ResetPerTupleExprContext(modify->estate);
	}
	kluster_close(result);
}

/* What follows FROM. Without the index, MySQL would scan a small table, and wait for the locks of other rows. */
static char *
locking_text(const Search *search, const KlusterRows *rows, const char *index)
{
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfo(&text, "%s FORCE INDEX (", rows->table);
	kluster_append_identifier(&text, index);
	appendStringInfo(&text, ") WHERE %s%s", rows->condition, search->locking);
	return text.data;
}

static void
lock_newest(Search *search, const KlusterRows *rows)
{
	KlusterModify *modify = search->modify;

	kluster_lock_assigned_keys(modify, rows->condition);
	take_rows(search, kluster_connection(rows->shard, KLUSTER_WRITE),
			  psprintf("%s%s%s", kluster_stored_row_select(modify),
					   kluster_existing_rows_text(modify, search->arbiter, rows->condition),
					   search->locking));
}

/* As for a single row (upsert.c). */
static void
lock_in_snapshot(Search *search, const KlusterRows *rows)
{
	KlusterValueReader *reader = kluster_read_keys(rows);
	KlusterRows portion = *rows;
	const char *keys;

	while ((keys = kluster_next_keys(reader)) != NULL)
	{
		portion.condition = keys;
		search->found = NIL;
		take_rows(search, kluster_connection(rows->shard, KLUSTER_WRITE),
				  psprintf("%s%s", kluster_stored_row_select(search->modify),
						   locking_text(search, &portion, "PRIMARY")));
		if (search->found == NIL)
			continue;
		portion.condition =
			psprintf("%s AND %s", keys, kluster_has_values(search->arbiter->columns, search->found));
		(void) kluster_lock_unchanged(&portion, KLUSTER_LOCK_ROW, search->locking);
		kluster_lock_assigned_keys(search->modify, portion.condition);
	}
}

/* Returns the proposals that are missing. */
static List *
find_existing(Search *search)
{
	List *keys = NIL;
	List *missing = NIL;
	ListCell *cell;

	foreach(cell, search->proposals)
	{
		KlusterProposal *proposal = lfirst(cell);

		if (proposal->fate == KLUSTER_STORED)
			continue;
		proposal->fate = KLUSTER_MISSING;
		if (proposal->key != NULL)
			keys = lappend(keys, proposal->key);
	}
	search->bytes = 0;
	if (keys != NIL)
	{
		KlusterRows rows = kluster_rows_of(RelationGetRelid(search->modify->relation),
										   kluster_has_values(search->arbiter->columns, keys));

		if (kluster_uses_snapshots())
			lock_in_snapshot(search, &rows);
		else
			lock_newest(search, &rows);
	}
	foreach(cell, search->proposals)
		if (((KlusterProposal *) lfirst(cell))->fate == KLUSTER_MISSING)
			missing = lappend(missing, lfirst(cell));
	return missing;
}

/* False if a key has refused one of them; earlier ones may be stored. */
static bool
store_missing(const Search *search, const List *missing)
{
	KlusterModify *modify = search->modify;
	int stored = 0;

	for (int i = 0; i < list_length(missing); i++)
	{
		const KlusterProposal *proposal = list_nth(missing, i);
		bool is_full = kluster_add_to_attempt(modify, ExecStoreHeapTuple(proposal->row, search->slot, false));

		ExecClearTuple(search->slot);
		if (!is_full && i + 1 < list_length(missing))
			continue;
		if (!kluster_attempt_rows(modify))
			return false;
		for (; stored <= i; stored++)
			((KlusterProposal *) list_nth(missing, stored))->fate = KLUSTER_STORED;
	}
	return true;
}

/* For DO NOTHING: these need no locks, and must not hold back a later row with their key. */
static List *
without_duplicates(KlusterModify *modify, const List *proposals)
{
	int count = list_length(proposals);
	TupleDesc columns = CreateTupleDescCopy(RelationGetDescr(modify->relation));
	TupleTableSlot **rows = palloc(sizeof(TupleTableSlot *) * count);
	bool *exists = palloc0(sizeof(bool) * count);
	List *left = NIL;

	for (int i = 0; i < count; i++)
		rows[i] = ExecStoreHeapTuple(((KlusterProposal *) list_nth(proposals, i))->row,
									 MakeSingleTupleTableSlot(columns, &TTSOpsHeapTuple), false);
	kluster_find_duplicates(modify, rows, count, exists);
	for (int i = 0; i < count; i++)
		if (exists[i])
			((KlusterProposal *) list_nth(proposals, i))->fate = KLUSTER_EXISTS;
		else
			left = lappend(left, list_nth(proposals, i));
	return left;
}

static void
search_and_store(Search *search)
{
	int refused = -1;

	for (int i = 0; i < MOST_SEARCHES; i++)
	{
		List *missing = find_existing(search);

		/* If no other session has inserted one of them, they violate a constraint. */
		if (list_length(missing) == refused || store_missing(search, missing))
			return;
		refused = list_length(missing);
	}
}

/* False after a deadlock, for which the shard has rolled the branch back. */
static bool
try_as_first_work(Search *search, KlusterConnection *connection)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	volatile bool is_done = false;
	ListCell *cell;

	PG_TRY();
	{
		search_and_store(search);
		is_done = true;
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		if (geterrcode() != ERRCODE_T_R_DEADLOCK_DETECTED ||
			kluster_error_code(connection) != ER_LOCK_DEADLOCK)
			PG_RE_THROW();
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	if (is_done)
		return true;
	kluster_settle(connection, 0);
	kluster_discard_branch(connection);
	kluster_forget_attempt(search->modify);
	foreach(cell, search->proposals)
		((KlusterProposal *) lfirst(cell))->fate = KLUSTER_UNDECIDED;
	return false;
}

void
kluster_search_proposals(KlusterModify *modify, const List *proposals)
{
	Search search;
	KlusterConnection *connection =
		kluster_cached_connection(KLUSTER_DATA, kluster_reading_shard(modify->table->shard));
	bool is_done = false;
	bool is_first;
	ListCell *cell;

	kluster_before_change(modify);
	kluster_require_snapshot(connection->key.shard);
	is_first = !connection->holds_locks && !IsolationUsesXactSnapshot() &&
			   modify->table->shard != KLUSTER_ALL_SHARDS;
	search = begin_search(modify, modify->upsert == NULL ? without_duplicates(modify, proposals) : proposals);
	for (int i = 0; is_first && !is_done && i < MOST_DEADLOCKS; i++)
		is_done = try_as_first_work(&search, connection);
	if (!is_done)
		search_and_store(&search);
	foreach(cell, search.proposals)
		if (((KlusterProposal *) lfirst(cell))->fate == KLUSTER_MISSING)
			((KlusterProposal *) lfirst(cell))->fate = KLUSTER_UNDECIDED;
}
