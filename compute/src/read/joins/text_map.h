/*
 * text_map.h: a hash table from texts, which it does not copy, to numbers.
 */
#ifndef KLUSTER_TEXT_MAP_H
#define KLUSTER_TEXT_MAP_H

#include "postgres.h"

#include "common/hashfn.h"

typedef struct KlusterTextEntry
{
	const char *text;
	int number;
	uint32 hash;
	char status;
} KlusterTextEntry;

#define SH_PREFIX text_map
#define SH_ELEMENT_TYPE KlusterTextEntry
#define SH_KEY_TYPE const char *
#define SH_KEY text
#define SH_HASH_KEY(table, key) hash_bytes((const unsigned char *) (key), (int) strlen(key))
#define SH_EQUAL(table, one, other) (strcmp(one, other) == 0)
#define SH_STORE_HASH
#define SH_GET_HASH(table, entry) ((entry)->hash)
#define SH_SCOPE static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

#endif
