/*
 * proposal_search.c: locks the existing rows of many proposals, and inserts the others.
 *
 * PostgreSQL takes these locks in the order of the rows, so upserts of sorted rows never wait for each other in a circle. Here they can.
 * Therefore both statements count as inserts (journal.h): after a deadlock they are repeated, if the transaction has only inserted rows
 * on the shard before.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "executor/executor.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/row_digest.h"
#include "read/snapshot_rows.h"
#include "remote/statements/journal.h"
#include "remote/transactions/isolation.h"
#include "table/mirrors.h"
#include "write/arbiter.h"
#include "write/proposal.h"
#include "write/stored_row.h"

/* Other sessions can insert further rows between each search and its INSERT. */
#define MOST_SEARCHES 5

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

bool
kluster_is_stored_later(const KlusterProposal *proposal, TupleTableSlot *row)
{
	const KlusterProposal *other =
		proposal->by_key == NULL ? NULL : with_key_of(proposal->modify, proposal->by_key, row);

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
	KlusterConnection *connection = kluster_connection(rows->shard, KLUSTER_INSERT);
	const char *locked = locking_text(search, rows, search->arbiter->index);
	const char *sql = psprintf("%s%s", kluster_stored_row_select(search->modify), locked);

	/* A query is only repeated before its rows begin. So a statement without rows takes the locks. */
	if (connection->repeatable)
		sql = psprintf("SELECT COUNT(*) INTO @kluster_locked FROM %s; %s", locked, sql);
	take_rows(search, connection, sql);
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

void
kluster_search_proposals(KlusterModify *modify, const List *proposals)
{
	Search search = begin_search(modify, proposals);
	uint32 shard = kluster_reading_shard(modify->table->shard);
	int refused = -1;
	bool are_locked = false;
	bool is_done = false;
	ListCell *cell;

	kluster_before_change(modify);
	kluster_require_snapshot(shard);
	for (int i = 0; i < MOST_SEARCHES && !is_done; i++)
	{
		List *missing = find_existing(&search);
		uint64 repetitions = kluster_connection(shard, KLUSTER_READ)->repetitions;

		/* If no other session has inserted one of them, they violate a constraint. */
		is_done = list_length(missing) == refused || store_missing(&search, missing);
		are_locked = kluster_connection(shard, KLUSTER_READ)->repetitions == repetitions;
		is_done = is_done && are_locked;
		refused = are_locked ? list_length(missing) : -1;
	}
	/* From now on the statement relies on its locks. */
	kluster_journal_close(kluster_connection(shard, KLUSTER_READ));
	foreach(cell, search.proposals)
	{
		KlusterProposal *proposal = lfirst(cell);

		if (proposal->fate == KLUSTER_MISSING || (proposal->fate == KLUSTER_EXISTS && !are_locked))
			proposal->fate = KLUSTER_UNDECIDED;
	}
}
