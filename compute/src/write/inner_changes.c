/*
 * inner_changes.c: the rows that functions and triggers change while an outer statement changes their table.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/row_digest.h"
#include "remote/connection.h"
#include "table/mirrors.h"
#include "write/sending/change_text.h"
#include "write/changed_rows.h"
#include "write/inner_changes.h"
#include "write/stored_row.h"

typedef struct Entry
{
	KlusterRowDigest digest; /* first, as the key */
	TransactionId
		writer; /* a subtransaction that may be rolled back; InvalidTransactionId: that of the outer statement */
} Entry;

static bool
holds(const Entry *entry)
{
	return !TransactionIdIsValid(entry->writer) || TransactionIdIsCurrentTransactionId(entry->writer);
}

static void
note(KlusterModify *modify, const char *identity)
{
	HASHCTL control = {.keysize = sizeof(KlusterRowDigest),
					   .entrysize = sizeof(Entry),
					   .hcxt = modify->estate->es_query_cxt};
	KlusterRowDigest digest = kluster_row_digest(identity, (int) strlen(identity));
	TransactionId writer =
		modify->running_in == GetCurrentSubTransactionId() ? InvalidTransactionId : GetCurrentTransactionId();
	Entry *entry;
	bool found;

	if (modify->inner == NULL)
		modify->inner =
			hash_create("kluster inner changes", 16, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	entry = hash_search(modify->inner, &digest, HASH_ENTER, &found);
	if (!found || !holds(entry))
		entry->writer = writer;
}

void
kluster_note_inner_change(const List *outer, const char *identity)
{
	const ListCell *cell;

	foreach(cell, outer)
		note(lfirst(cell), identity);
}

void
kluster_note_inner_row(const List *outer, TupleTableSlot *row)
{
	const ListCell *cell;

	foreach(cell, outer)
	{
		KlusterModify *modify = lfirst(cell);

		/* Other statements do not see new rows. */
		if (modify->upsert != NULL)
		{
			char *text = kluster_stored_text(modify, row);

			note(modify, text);
			pfree(text);
		}
	}
}

/* Without locks, because the statement takes them next. */
void
kluster_note_inner_statement(const List *outer, const char *sql)
{
	KlusterModify *modify = linitial(outer);
	const KlusterChangeText *text = kluster_read_change(sql);
	KlusterIdentity *key = kluster_key_identity(modify->relation);
	TupleTableSlot *slot = MakeSingleTupleTableSlot(RelationGetDescr(modify->relation), &TTSOpsHeapTuple);
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster inner row", ALLOCSET_DEFAULT_SIZES);
	KlusterResult *result =
		kluster_query(kluster_connection(kluster_reading_shard(modify->table->shard), KLUSTER_WRITE),
					  psprintf("%s%s", kluster_stored_row_select(modify), text->rows));
	char **fields;
	unsigned long *lengths;

	while (kluster_fetch(result, &fields, &lengths))
	{
		MemoryContext caller = MemoryContextSwitchTo(scratch);
		HeapTuple row = kluster_form_stored_row(modify, fields, lengths);

		kluster_note_inner_change(outer, kluster_stored_identity(modify, key, row,
																 ExecStoreHeapTuple(row, slot, false)));
		MemoryContextSwitchTo(caller);
		MemoryContextReset(scratch);
	}
	kluster_close(result);
	ExecDropSingleTupleTableSlot(slot);
	MemoryContextDelete(scratch);
}

bool
kluster_is_inner_change(const KlusterModify *modify, const char *identity)
{
	KlusterRowDigest digest = kluster_row_digest(identity, (int) strlen(identity));
	const Entry *entry = modify->inner == NULL ? NULL : hash_search(modify->inner, &digest, HASH_FIND, NULL);

	return entry != NULL && holds(entry);
}
