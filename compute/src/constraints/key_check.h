/*
 * key_check.h: a check of a constraint that can wait for the commit (deferred_key.h).
 */
#ifndef KLUSTER_KEY_CHECK_H
#define KLUSTER_KEY_CHECK_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Each kind of constraint has more fields after these.
 */
typedef struct KlusterKeyCheck
{
	Oid constraint;
	Oid changed;									  /* the table whose rows have caused it */
	bool is_trigger;								  /* runs a function of a user (deferred_trigger.h) */
	void (*run)(const struct KlusterKeyCheck *check); /* raises PostgreSQL's error if rows violate it */

	/* Is it violated now? NULL for triggers. */
	bool (*finds)(const struct KlusterKeyCheck *check);

	/* Only for unique and exclusion constraints: does it search this table, which may be another partition? */
	bool (*searches)(const struct KlusterKeyCheck *check, Oid relid);

	/* Only for foreign keys: speeds up the first of these checks, which come next. Returns their number. */
	int (*prepare)(const List *checks);
} KlusterKeyCheck;

#endif
