/*
 * key_lock.h: the stamps of rows (row_stamps.h) in the shape of a table.
 *
 * A text in a primary key takes all the room that an index has. Then KLUSTER_KEY_LOCK has a prefix of it, which leaves 8 bytes for the
 * birth. It still covers the key, because InnoDB appends the primary key. So no column needs another type for this index.
 */
#ifndef KLUSTER_KEY_LOCK_H
#define KLUSTER_KEY_LOCK_H

#include "postgres.h"

#include "table/table_shape.h"

/* The most that the table can have without taking names or room from its own columns and indexes. */
extern KlusterStamps kluster_fitting_stamps(const KlusterTableShape *shape);

/* The length of this column in the index, in characters or bytes; 0 unless it has a prefix there. */
extern int kluster_key_lock_prefix(const KlusterTableShape *shape, AttrNumber number);

/* The definition of the index. */
extern char *kluster_key_lock_text(const KlusterTableShape *shape);

/* Have both the index, with the same parts? */
extern bool kluster_keeps_key_lock(const KlusterTableShape *before, const KlusterTableShape *after);

#endif
