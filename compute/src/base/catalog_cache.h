/*
 * catalog_cache.h: what a session has derived from the definitions of tables, kept until a definition changes.
 */
#ifndef KLUSTER_CATALOG_CACHE_H
#define KLUSTER_CATALOG_CACHE_H

#include "postgres.h"

#include "utils/hsearch.h"
#include "utils/inval.h"

/* A static variable, with the first three members set. */
typedef struct KlusterCatalogCache
{
	const char *name;
	Size key_size;
	Size entry_size;
	MemoryContext context; /* for what the entries point to */
	HTAB *entries;
	uint64 changes; /* that the session had seen when it was emptied */
} KlusterCatalogCache;

/* Grows when this session learns that a table, schema, type or function has changed. */
extern uint64 kluster_catalog_changes(void);

/* The entry, or NULL. It first empties the cache and its context if any table, schema, type or function has changed. */
extern void *kluster_find_cached(KlusterCatalogCache *cache, const void *key);

/* After that call has found none. Only the key is set. */
extern void *kluster_add_cached(KlusterCatalogCache *cache, const void *key);

/* Like CacheRegisterRelcacheCallback(), which has ten places for PostgreSQL and all extensions, and ends the session beyond them. */
extern void kluster_watch_relations(RelcacheCallbackFunction callback);

#endif
