/*
 * key_size.h: what fits into an index of MySQL.
 */
#ifndef KLUSTER_KEY_SIZE_H
#define KLUSTER_KEY_SIZE_H

#include "postgres.h"

#include "table/table_shape.h"

/* The limits of MySQL for the columns of an index, and what a character takes of them. */
#define KLUSTER_KEY_PARTS 16
#define KLUSTER_INDEX_BYTES 3072
#define KLUSTER_CHARACTER_BYTES 4

/* The most bytes that a value of this MySQL type has in an index; INT_MAX if it has no limit. */
extern int kluster_type_bytes(const char *type);

/* Can an index have the complete values of these columns? */
extern bool kluster_columns_fit(const KlusterTableShape *shape, const AttrNumber *columns, int count);

/* Do all unique keys and foreign keys fit, when the columns have no layers? */
extern bool kluster_keys_fit(const KlusterTableShape *shape);

/*
 * Makes an index that is not unique fit, by fewer columns and by prefixes. Call it before columns are bounded, so that the result
 * does not depend on other keys. `wants_all`: complete values if they fit, because queries need their order.
 */
extern void kluster_fit_key(const KlusterTableShape *shape, KlusterKeyShape *key, bool wants_all);

/* The part of a column of this type that the key contains, in characters or bytes; 0: all of it. */
extern int kluster_key_prefix(const KlusterKeyShape *key, const char *type);

#endif
