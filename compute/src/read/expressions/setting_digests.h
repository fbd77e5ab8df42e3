/*
 * setting_digests.h: digests of the present settings, to tell later whether they have changed (reliance.h).
 */
#ifndef KLUSTER_SETTING_DIGESTS_H
#define KLUSTER_SETTING_DIGESTS_H

#include "postgres.h"

/* Adds one setting. An unknown one leaves the digest as it is. */
extern uint64 kluster_with_setting(uint64 digest, const char *name);

/* Of all whose names begin so. */
extern uint64 kluster_digest_of_settings(const char *prefix);

/*
 * Of those that the session has changed. Not of those that only govern how statements run, nor of the search path. A setting of the
 * application is unknown at first, and empty once its change has ended; `with_empty` tells these two apart.
 */
extern uint64 kluster_digest_of_changed_settings(bool with_empty);

/* Adds the schemas of a search path that the user may use. */
extern uint64 kluster_with_usable_schemas(uint64 digest, const char *path);

/* Of the schemas that the search path finds, so that two spellings of a path are the same. */
extern uint64 kluster_digest_of_schemas(void);

#endif
