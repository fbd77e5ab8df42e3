/*
 * foreign_key.h: foreign keys between sharded tables in the catalogs.
 *
 * Here a foreign key is only an entry of pg_constraint, without PostgreSQL's triggers. So it is visible in psql's \d,
 * information_schema and object mappers, and works with DROP ... CASCADE. A shard with both tables gets it too, for other programs;
 * for the other keys see compute_key.h. The name in MySQL is different and has no meaning: there a key is identified by its
 * columns and the referenced columns (shape_foreign_key.h).
 */
#ifndef KLUSTER_FOREIGN_KEY_H
#define KLUSTER_FOREIGN_KEY_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/pg_list.h"

typedef struct KlusterForeignKey
{
	Oid constraint;
	Oid parent; /* the foreign key of the partitioned table, if this one belongs to a partition */
	char *name;
	Oid relid;
	Oid referenced;
	Oid index; /* the key of the referenced table */
	int count;
	AttrNumber *columns; /* in the order of that key, which MySQL wants, ... */
	AttrNumber *referenced_columns;
	AttrNumber *written; /* ... and in that of the constraint */
	char on_delete;		 /* FKCONSTR_ACTION_* */
	char on_update;
	bool deferrable;
	bool deferred; /* unless SET CONSTRAINTS says otherwise */
} KlusterForeignKey;

extern bool kluster_is_foreign_key(Oid constraint);

/* Raises an error if there is no such constraint. */
extern KlusterForeignKey *kluster_foreign_key(Oid constraint);

/*
 * OIDs of the foreign keys that the table has or that refer to it. With `column`, only those with this
 * column.
 */
extern List *kluster_foreign_keys_of(Oid relid, AttrNumber column);

/* The foreign keys that the table itself has, as KlusterForeignKey; not those that refer to it. */
extern List *kluster_own_foreign_keys(Oid relid);

/*
 * The foreign key that the user has defined: of the partitioned table, if the key belongs to a partition. PostgreSQL
 * names it when a referenced row cannot be changed.
 */
extern const KlusterForeignKey *kluster_defined_foreign_key(const KlusterForeignKey *key);

/* Can a change of a referenced row change rows of this table? */
extern bool kluster_sets_columns(const KlusterForeignKey *key);

#endif
