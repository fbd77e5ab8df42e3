/*
 * setting_digests.h: digests of the present settings, to tell later whether they have changed (reliance.h).
 */
#ifndef KLUSTER_SETTING_DIGESTS_H
#define KLUSTER_SETTING_DIGESTS_H

#include "postgres.h"

typedef enum KlusterSettingScope
{
	KLUSTER_NO_SETTINGS,
	KLUSTER_CUSTOM_SETTINGS, /* those with a dot in their names */
	KLUSTER_ALL_SETTINGS	 /* also PostgreSQL's own that can change a result */
} KlusterSettingScope;

/* Adds one setting. An unknown and an empty one leave the digest as it is. */
extern uint64 kluster_with_setting(uint64 digest, const char *name);

/* Of those that the session has changed. Not of those that only govern how statements run, nor of the search path. */
extern uint64 kluster_digest_of_changed_settings(KlusterSettingScope scope);

/* Of the schemas that the search path finds, so that two spellings of a path are the same. */
extern uint64 kluster_digest_of_schemas(void);

#endif
