/*
 * icu_key.h: the sort keys of ICU, for which PostgreSQL 15 has no function. Use kluster_icu_key() of compat.h.
 */
#ifndef KLUSTER_ICU_KEY_H
#define KLUSTER_ICU_KEY_H

#include "postgres.h"

/* Returns the length of the key. The key is complete only if this is less than `room`. */
extern Size
kluster_key_of_collator(char *key, Size room, const char *string, Size length, const void *collator);

#endif
