/*
 * key_check.h: a check of a constraint that can wait for the commit (deferred_key.h).
 */
#ifndef KLUSTER_KEY_CHECK_H
#define KLUSTER_KEY_CHECK_H

#include "postgres.h"

/*
 * What is to be checked, with the names that the tables have on the shard now. A later ALTER TABLE can change
 * them in the catalogs before it changes them there. Each kind of constraint has more fields after these.
 */
typedef struct KlusterKeyCheck
{
	Oid constraint;
	Oid changed;									  /* the table whose rows have caused it */
	bool is_trigger;								  /* runs a function of a user (deferred_trigger.h) */
	void (*run)(const struct KlusterKeyCheck *check); /* raises PostgreSQL's error if rows violate it */

	/* Is it violated now? NULL for foreign keys and triggers. */
	bool (*finds)(const struct KlusterKeyCheck *check);
} KlusterKeyCheck;

#endif
