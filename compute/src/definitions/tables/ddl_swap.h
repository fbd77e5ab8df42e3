/*
 * ddl_swap.h: replaces the MySQL table of a sharded table by another one, so that a rollback brings the former one back.
 *
 * InnoDB's foreign keys follow a table that is renamed. So they are taken from the former table and given to the new one,
 * without a check of the rows. The caller has locked the table exclusively.
 */
#ifndef KLUSTER_DDL_SWAP_H
#define KLUSTER_DDL_SWAP_H

#include "postgres.h"

#include "definitions/log/ddl_work.h"
#include "table/table_shape.h"

/* A MySQL table in the database of a sharded table, with the mark in its comment (ddl_work.h). */
typedef struct KlusterMarked
{
	char *table;
	char *mark;
} KlusterMarked;

/* A name for a table that exists only until the end of this transaction. `prefix`: such as "kluster_copy". */
extern KlusterMarked kluster_passing_table(const char *prefix);

/* A script (script.h) with a statement that makes this table. It can be repeated after a failover. */
extern char *kluster_unless_exists(const char *database, const char *table, const char *statement);

/*
 * The other tables whose writers rely on the foreign keys of a shard to or from this table. They must be locked in SHARE ROW
 * EXCLUSIVE mode before kluster_put_aside(), because the keys do not protect the table that a rollback brings back.
 */
extern List *kluster_linked_tables(Oid relid);

/*
 * Renames the table to `aside`, and drops it at the commit. MySQL waits for all transactions that have used it. `is_linked`: it
 * may have foreign keys, or others may refer to it.
 */
extern void
kluster_put_aside(const KlusterTableShape *place, uint32 shard, const KlusterMarked *aside, bool is_linked);

/*
 * Gives the name to `fresh`, which this transaction has created with the indexes for the foreign keys of `shape`, but without
 * these keys. The keys have their names (kluster_name_foreign_keys()).
 */
extern void kluster_put_in_place(const KlusterTableShape *shape, uint32 shard, const KlusterMarked *fresh,
								 const KlusterMarked *aside, bool is_linked);

/* Has the table triggers in MySQL? A table that takes its place would not have them. */
extern bool kluster_has_shard_triggers(const KlusterTableShape *place);
extern void kluster_refuse_shard_triggers(const KlusterTableShape *place);

/* A table on a shard, and the work that creates its successor while it is aside. */
typedef struct KlusterReplacement
{
	const KlusterTableShape *shape;
	KlusterMarked aside;
	KlusterMarked fresh;
	KlusterWork create;
} KlusterReplacement;

/* All these steps for KlusterReplacements, on all shards at once. No shard may have a foreign key between two of the tables. */
extern void kluster_replace_together(const List *replacements);

#endif
