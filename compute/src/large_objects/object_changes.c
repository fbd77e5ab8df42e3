/*
 * object_changes.c: which large objects this transaction has changed, and when.
 */
#include "postgres.h"

#include "access/xact.h"
#include "tcop/tcopprot.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "large_objects/object_changes.h"

/* In bytes, for all unlinked objects of a transaction. */
#define MOST_KEPT (64 * KLUSTER_OBJECT_PIECE)

typedef struct Entry
{
	Oid id;
	KlusterObjectChange *last;
} Entry;

static HTAB *entries = NULL;
static List *changes = NIL;
static int64 kept = 0;

static void
forget(void *argument)
{
	entries = NULL;
	changes = NIL;
	kept = 0;
}

static Entry *
entry_of(Oid id)
{
	return entries == NULL ? NULL : hash_search(entries, &id, HASH_FIND, NULL);
}

void
kluster_note_object_change(Oid id, bool creates)
{
	static MemoryContextCallback end = {forget};
	HASHCTL control = {.keysize = sizeof(Oid), .entrysize = sizeof(Entry), .hcxt = TopTransactionContext};
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);
	KlusterObjectChange *change = palloc(sizeof(KlusterObjectChange));
	Entry *entry;
	bool found;

	if (entries == NULL)
	{
		entries = hash_create("kluster changed objects", 16, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
		MemoryContextRegisterResetCallback(TopTransactionContext, &end);
	}
	*change = (KlusterObjectChange){id, GetCurrentCommandId(true), GetCurrentSubTransactionId(), creates};
	entry = hash_search(entries, &id, HASH_ENTER, &found);
	change->earlier = found ? entry->last : NULL;
	entry->last = change;
	changes = lappend(changes, change);
	MemoryContextSwitchTo(caller);
	CommandCounterIncrement();
}

/* DELETE ... RETURNING lo_get() reads what its trigger has unlinked. Other statements should not pay for that. */
void
kluster_note_object_unlink(const KlusterObject *object)
{
	KlusterObject *copy;
	char *contents;

	kluster_note_object_change(object->id, false);
	if (debug_query_string == NULL || strcasestr(debug_query_string, "lo_get") == NULL ||
		kept + object->size > MOST_KEPT)
		return;
	kept += object->size;
	contents = MemoryContextAlloc(TopTransactionContext, object->size);
	kluster_read_object(object, 0, contents, object->size);
	copy = MemoryContextAlloc(TopTransactionContext, sizeof(KlusterObject));
	*copy = (KlusterObject){.id = object->id,
							.rights = MemoryContextStrdup(TopTransactionContext, object->rights),
							.size = object->size,
							.version = object->version,
							.contents = contents};
	entry_of(object->id)->last->unlinked = copy;
}

bool
kluster_has_changed_object(Oid id)
{
	return entry_of(id) != NULL && entry_of(id)->last != NULL;
}

const KlusterObjectChange *
kluster_unseen_object_change(Oid id)
{
	const Entry *entry = entry_of(id);
	const KlusterObjectChange *first = NULL;

	if (entry == NULL || !ActiveSnapshotSet())
		return NULL;
	for (const KlusterObjectChange *change = entry->last;
		 change != NULL && change->command >= GetActiveSnapshot()->curcid; change = change->earlier)
		first = change;
	return first;
}

void
kluster_abort_object_changes(SubTransactionId aborted)
{
	while (changes != NIL && ((KlusterObjectChange *) llast(changes))->made_in >= aborted)
	{
		const KlusterObjectChange *change = llast(changes);

		entry_of(change->id)->last = change->earlier;
		changes = list_delete_last(changes);
	}
}
