/*
 * shape_foreign_key.h: foreign keys as a part of a table's definition in MySQL.
 */
#ifndef KLUSTER_SHAPE_FOREIGN_KEY_H
#define KLUSTER_SHAPE_FOREIGN_KEY_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "table/table_shape.h"

/* Adds the foreign keys to the shape, whose other parts must be complete. */
extern void kluster_read_foreign_keys(KlusterTableShape *shape);

/* "FOREIGN KEY (`a`) REFERENCES `d`.`t` (`b`) ON DELETE CASCADE ON UPDATE NO ACTION" */
extern char *kluster_foreign_key_text(const KlusterTableShape *shape, const KlusterForeignKeyShape *key);

/*
 * InnoDB needs an index that begins with the columns of the foreign key. Returns true if the shape has none;
 * then the foreign key gets its own index with its own name in MySQL.
 */
extern bool kluster_needs_index(const KlusterTableShape *shape, const KlusterForeignKeyShape *key);

extern KlusterForeignKeyShape *kluster_shape_foreign_key(const KlusterTableShape *shape, Oid constraint);

/* Does a foreign key of the shape `linked` have an own index that equals an index of the shape `keyed`? */
extern bool kluster_equals_own_index(const KlusterTableShape *keyed, const KlusterKeyShape *index,
									 const KlusterTableShape *linked, const KlusterForeignKeyShape *key);

/*
 * When a foreign key passes between the shard and the compute nodes, its index only needs another name. This adds such indexes to a
 * shape between `keyed` and `linked` that lacks the foreign key.
 */
extern void kluster_keep_own_indexes(KlusterTableShape *between, const KlusterTableShape *keyed,
									 const KlusterTableShape *linked);

/* The shape without the foreign keys that are missing in `other`; it shares the other parts. */
extern KlusterTableShape *
kluster_common_foreign_keys(const KlusterTableShape *shape, const KlusterTableShape *other);

/* The shape of a dropped table, without its foreign keys to tables that are not dropped. */
extern KlusterTableShape *kluster_without_references(const KlusterTableShape *shape);

/*
 * Sets the foreign keys' names in MySQL; call it before kluster_shape_change(). The names of existing foreign
 * keys are read from the shard, new ones get a unique name. `before`: NULL for a new table. Has no effect if
 * no foreign key and none of their indexes change. `mark` creates a new mark (kluster_work_mark()), whose
 * number makes the names unique.
 */
extern void kluster_name_foreign_keys(const KlusterTableShape *before, const KlusterTableShape *after,
									  uint32 shard, char *(*mark)(void) );

#endif
