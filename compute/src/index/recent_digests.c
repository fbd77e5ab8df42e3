/*
 * recent_digests.c: the values from which the last digests were computed.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "lib/ilist.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "base/settings.h"
#include "index/recent_digests.h"

/* MySQL shows at least this many bytes of a digest. */
#define COMPARED_BYTES 12

/* An error can be about the statement before the one that is being prepared. So a generation has room for two. */
#define LEAST_ROWS 1000
#define GENERATION_BYTES (4 * 1024 * 1024)

typedef struct Entry
{
	unsigned char digest[COMPARED_BYTES];
	HeapTuple values;
} Entry;

typedef struct Generation
{
	MemoryContext context;
	List *entries;
	Size bytes;
} Generation;

struct KlusterRecentDigests
{
	dlist_node link;
	char *name;
	TupleDesc type;
	Generation generations[2]; /* the newer one first */
	MemoryContextCallback forget;
};

static dlist_head all = DLIST_STATIC_INIT(all);

static void
forget(void *argument)
{
	dlist_delete(&((KlusterRecentDigests *) argument)->link);
}

KlusterRecentDigests *
kluster_begin_recent_digests(const KlusterIndexColumn *column)
{
	KlusterRecentDigests *recent = palloc0(sizeof(KlusterRecentDigests));
	const KlusterIndexDefinition *definition = column->definition;

	recent->name = pstrdup(column->name);
	recent->type = CreateTemplateTupleDesc(definition->count);
	for (int i = 0; i < definition->count; i++)
		TupleDescInitEntry(recent->type, (AttrNumber) (i + 1), NULL, definition->parts[i].type, -1, 0);
	for (size_t i = 0; i < lengthof(recent->generations); i++)
		recent->generations[i].context =
			AllocSetContextCreate(CurrentMemoryContext, "kluster digests", ALLOCSET_SMALL_SIZES);
	recent->forget.func = forget;
	recent->forget.arg = recent;
	dlist_push_head(&all, &recent->link);
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &recent->forget);
	return recent;
}

static void
begin_generation(KlusterRecentDigests *recent)
{
	MemoryContext context = recent->generations[1].context;

	MemoryContextReset(context);
	recent->generations[1] = recent->generations[0];
	recent->generations[0] = (Generation){.context = context};
}

/* The literal has two characters before its hexadecimal digits. */
void
kluster_note_digest(KlusterRecentDigests *recent, const char *literal, Datum *values, bool *nulls)
{
	Generation *newer = &recent->generations[0];
	MemoryContext caller;
	Entry *entry;

	if (strlen(literal) < 2 * KLUSTER_DIGEST_BYTES)
		return;
	if (list_length(newer->entries) / 2 >= Max(kluster_batch_size, LEAST_ROWS) ||
		newer->bytes >= GENERATION_BYTES)
		begin_generation(recent);
	caller = MemoryContextSwitchTo(newer->context);
	entry = palloc(sizeof(Entry));
	hex_decode(literal + 2, 2 * COMPARED_BYTES, (char *) entry->digest);
	entry->values = heap_form_tuple(recent->type, values, nulls);
	newer->entries = lappend(newer->entries, entry);
	newer->bytes += entry->values->t_len;
	MemoryContextSwitchTo(caller);
}

/* MySQL writes bytes that are not printable like \xFF. */
static bool
is_shown_as(const Entry *entry, const char *shown)
{
	for (int i = 0; i < COMPARED_BYTES; i++)
	{
		unsigned char byte = entry->digest[i];
		char text[5];
		int length = snprintf(text, sizeof(text), byte >= ' ' && byte <= '~' ? "%c" : "\\x%02X", byte);

		if (strncmp(shown, text, length) != 0)
			return false;
		shown += length;
	}
	return true;
}

static const Entry *
entry_of(const KlusterRecentDigests *recent, const char *shown)
{
	for (size_t i = 0; i < lengthof(recent->generations); i++)
	{
		const List *entries = recent->generations[i].entries;

		for (int k = list_length(entries) - 1; k >= 0; k--)
			if (is_shown_as(list_nth(entries, k), shown))
				return list_nth(entries, k);
	}
	return NULL;
}

bool
kluster_find_digest(const char *name, const char *shown, Datum *values, bool *nulls)
{
	dlist_iter at;

	dlist_foreach(at, &all)
	{
		const KlusterRecentDigests *recent = dlist_container(KlusterRecentDigests, link, at.cur);
		const Entry *entry = strcmp(recent->name, name) == 0 ? entry_of(recent, shown) : NULL;

		if (entry == NULL)
			continue;
		heap_deform_tuple(entry->values, recent->type, values, nulls);
		return true;
	}
	return false;
}
