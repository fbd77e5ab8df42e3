/*
 * ddl_foreign_key_aside.h: foreign keys of a column that gets another type.
 *
 * They are dropped and created again, as PostgreSQL does. So after the first of two columns has become bigint the compute nodes
 * enforce the key, and after the second one the shard does again.
 */
#ifndef KLUSTER_DDL_FOREIGN_KEY_ASIDE_H
#define KLUSTER_DDL_FOREIGN_KEY_ASIDE_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Drops the foreign keys from and to a column. Returns what kluster_restore_foreign_keys() needs. */
extern List *kluster_set_foreign_keys_aside(Oid relid, const char *column);

/* The same for the foreign keys that refer to an index of the table. */
extern List *kluster_set_references_aside(Oid relid, Oid index);

/* Returns the entries for kluster_check_references(). */
extern List *kluster_restore_foreign_keys(const List *aside);

#endif
