/*
 * unchecked.h: repeats a statement that a shard has refused because of a foreign key, this time without checks, if
 * the rows can satisfy the foreign key when PostgreSQL would check it (deferred_key.h).
 *
 * MySQL then checks no foreign key of the statement, also those that are not deferred. So the values of all of
 * them are collected and checked afterwards. A statement is not repeated if a foreign key
 * has an action for it, such as CASCADE, which MySQL would skip as well.
 */
#ifndef KLUSTER_UNCHECKED_H
#define KLUSTER_UNCHECKED_H

#include "postgres.h"

#include "remote/connection.h"
#include "write/targets.h"

/* Makes MySQL check no foreign keys; it stands behind the first word of a statement. */
#define KLUSTER_WITHOUT_CHECKS " /*+ SET_VAR(foreign_key_checks = 0) */"

/* The same statement with this hint. */
extern char *kluster_unchecked_text(const char *sql);

/* The same statement without it; `sql` itself if it has none. */
extern const char *kluster_checked_text(const char *sql);

/* The same statement with a further hint. MySQL only reads the first comment with hints. */
extern char *kluster_hinted_text(const char *sql, const char *hint);

typedef struct KlusterUnchecked
{
	char *sql;
	List *values;	 /* of KlusterKeyValues */
	bool has_locked; /* the values of an UPDATE or DELETE were read before ... */
	uint64 rows;	 /* ... from this number of rows, which it must affect */
} KlusterUnchecked;

/*
 * How to repeat the statement that has just failed on this connection. Returns NULL if no such foreign key is
 * the reason, or if it cannot be repeated.
 */
extern KlusterUnchecked *kluster_without_checks(const KlusterChange *change, KlusterConnection *connection);

/*
 * How to execute an INSERT IGNORE with deferred foreign keys. It would skip rows without a referenced row, instead
 * of failing.
 */
extern KlusterUnchecked *kluster_insert_without_checks(const KlusterChange *change);

/* After the change was repeated: leaves its values for the end of `estate`, or for the commit. */
extern void kluster_check_unchecked(const KlusterUnchecked *unchecked, uint64 affected, EState *estate);

#endif
