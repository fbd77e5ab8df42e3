/* table_keys.c: the foreign keys of tables, cached because every change of rows asks for them. */
#include "postgres.h"

#include "utils/hsearch.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "table/foreign_key.h"
#include "table/table_keys.h"

typedef struct TableKeys
{
	Oid relid; /* first, as the key of the cache */
	List *to;
	List *from;
	Bitmapset *columns;
} TableKeys;

static MemoryContext context = NULL;
static HTAB *cache = NULL;
static bool is_current = false;

static void
invalidate(Datum argument, int catalog, uint32 hash)
{
	is_current = false;
}

static void
begin_cache(void)
{
	HASHCTL control = {.keysize = sizeof(Oid), .entrysize = sizeof(TableKeys)};

	if (context == NULL)
	{
		context = AllocSetContextCreate(CacheMemoryContext, "kluster foreign keys", ALLOCSET_SMALL_SIZES);
		CacheRegisterSyscacheCallback(CONSTROID, invalidate, (Datum) 0);
	}
	MemoryContextReset(context);
	control.hcxt = context;
	cache = hash_create("kluster foreign keys", 64, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	is_current = true;
}

static void
add_key(TableKeys *keys, List **list, const KlusterForeignKeyEntry *key, const AttrNumber *columns)
{
	MemoryContext caller = MemoryContextSwitchTo(context);

	*list = lappend_oid(*list, key->constraint);
	for (int i = 0; i < key->count; i++)
		keys->columns = bms_add_member(keys->columns, columns[i]);
	MemoryContextSwitchTo(caller);
}

/* Valid until the next call. */
static const TableKeys *
keys_of(Oid relid)
{
	TableKeys found = {relid};
	TableKeys *kept;
	ListCell *cell;

	if (!is_current)
		begin_cache();
	kept = hash_search(cache, &relid, HASH_FIND, NULL);
	if (kept != NULL)
		return kept;
	foreach(cell, kluster_foreign_keys_of(relid, 0))
	{
		const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(lfirst_oid(cell));

		if (key->referenced == relid && !kluster_is_inherited_entry(key))
			add_key(&found, &found.to, key, key->referenced_columns);
		if (key->relid == relid && !kluster_is_for_referenced_partition(key))
			add_key(&found, &found.from, key, key->columns);
	}
	kept = hash_search(cache, &relid, HASH_ENTER, NULL);
	*kept = found;
	return kept;
}

List *
kluster_keys_to(Oid relid)
{
	return list_copy(keys_of(relid)->to);
}

List *
kluster_keys_from(Oid relid)
{
	return list_copy(keys_of(relid)->from);
}

bool
kluster_has_foreign_key_on(Oid relid, const Bitmapset *columns)
{
	return bms_overlap(keys_of(relid)->columns, columns);
}
