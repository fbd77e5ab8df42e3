/*
 * ddl_shards.h: creates, changes and drops sharded tables on their shards.
 */
#ifndef KLUSTER_DDL_SHARDS_H
#define KLUSTER_DDL_SHARDS_H

#include "postgres.h"

#include "definitions/log/ddl_work.h"
#include "table/table_shape.h"

/* The statement that creates the MySQL database, followed by "; "; empty if the database exists. */
extern const char *kluster_ensure_database(uint32 shard, const char *database);

extern void kluster_create_at_shards(const KlusterTableShape *shape);
extern void kluster_alter_at_shards(const KlusterTableShape *before, KlusterTableShape *after);

/*
 * Has this transaction executed statements on the shard of the table? An ALTER TABLE in MySQL would then wait
 * for this transaction itself.
 */
extern bool kluster_is_shard_in_use(const KlusterTableShape *shape);

/* Does the table have committed rows? */
extern bool kluster_has_rows(const KlusterTableShape *place);

/*
 * Waits for all transactions that have written to the table, and blocks new ones until
 * kluster_let_writers_in(). Must not be used for a shard that this transaction uses.
 */
extern void kluster_lock_writers_out(const KlusterTableShape *place);
extern void kluster_let_writers_in(void);

/* Drops the table on its shards when the transaction commits. */
extern void kluster_drop_at_shards(const KlusterTableShape *place);

/* Drops all tables of a deleted database when the transaction commits. */
extern void kluster_drop_database_at_shards(const char *name);

/*
 * For lists of shapes whose order does not matter: the shards work at once. The caller of the last one has called
 * kluster_remember_place() while the tables were in the catalogs.
 */
extern void kluster_create_all_at_shards(const List *shapes);
extern void kluster_alter_all_at_shards(const List *befores, const List *afters);
extern void kluster_drop_all_at_shards(const List *places);

#endif
