/*
 * catalog_cache.c: what a session has derived from the definitions of tables.
 */
#include "postgres.h"

#include "utils/memutils.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/catalog_cache.h"

static RelcacheCallbackFunction watchers[16];
static size_t watcher_count = 0;

/* 0: they are not counted yet. */
static uint64 changes = 0;

static void
tell_watchers(Datum argument, Oid relid)
{
	for (size_t i = 0; i < watcher_count; i++)
		watchers[i](argument, relid);
}

void
kluster_watch_relations(RelcacheCallbackFunction callback)
{
	KLUSTER_ASSERT(watcher_count < lengthof(watchers));
	if (watcher_count == 0)
		CacheRegisterRelcacheCallback(tell_watchers, (Datum) 0);
	watchers[watcher_count++] = callback;
}

static void
count_for_table(Datum argument, Oid relid)
{
	changes++;
}

static void
count_for_catalog(Datum argument, int catalog, uint32 hash)
{
	changes++;
}

static void
begin_counting(void)
{
	static const int catalogs[] = {FOREIGNTABLEREL, NAMESPACEOID, ENUMOID, TYPEOID, PROCOID};

	kluster_watch_relations(count_for_table);
	for (size_t i = 0; i < lengthof(catalogs); i++)
		CacheRegisterSyscacheCallback(catalogs[i], count_for_catalog, (Datum) 0);
	changes = 1;
}

static void
empty(KlusterCatalogCache *cache)
{
	HASHCTL control = {.keysize = cache->key_size, .entrysize = cache->entry_size};

	if (cache->context == NULL)
	{
		cache->context = AllocSetContextCreate(CacheMemoryContext, "kluster cache", ALLOCSET_DEFAULT_SIZES);
		MemoryContextSetIdentifier(cache->context, cache->name);
	}
	MemoryContextReset(cache->context);
	control.hcxt = cache->context;
	cache->entries = hash_create(cache->name, 64, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	cache->changes = changes;
}

uint64
kluster_catalog_changes(void)
{
	if (changes == 0)
		begin_counting();
	return changes;
}

void *
kluster_find_cached(KlusterCatalogCache *cache, const void *key)
{
	if (cache->changes != kluster_catalog_changes())
		empty(cache);
	return hash_search(cache->entries, key, HASH_FIND, NULL);
}

void *
kluster_add_cached(KlusterCatalogCache *cache, const void *key)
{
	KLUSTER_ASSERT(cache->entries != NULL);
	return hash_search(cache->entries, key, HASH_ENTER, NULL);
}
