/*
 * key_check.h: checks values of a foreign key after they were written or deleted without a check.
 *
 * The check locks the referenced rows that exist, so that nobody can delete them before the commit. For a value
 * without a referenced row it looks for rows that refer to it. No other transaction can add such a row: InnoDB
 * finds no referenced row for it, or makes it wait for the one that this transaction has deleted.
 */
#ifndef KLUSTER_KEY_CHECK_H
#define KLUSTER_KEY_CHECK_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "table/foreign_key.h"

/* Values of a foreign key, as MySQL text like (1,'x'). */
typedef struct KlusterKeyValues
{
	KlusterForeignKey *key;
	bool deleted; /* of referenced rows that were deleted; otherwise of referencing rows */
	int count;
	StringInfoData text; /* each ends with a zero byte */
} KlusterKeyValues;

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

/* Copies the values into the current memory context. */
extern KlusterKeyCheck *kluster_make_key_check(const KlusterKeyValues *values);

/*
 * Before rows with these values are written: locks the referenced rows that the snapshot has. Raises a serialization failure
 * if one of them was deleted since. Returns false if the snapshot lacks one.
 */
extern bool kluster_lock_referenced_in_snapshot(const KlusterKeyValues *values);

#endif
