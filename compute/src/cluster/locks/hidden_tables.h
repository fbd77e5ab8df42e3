/*
 * hidden_tables.h: tables in which a shard has committed the rows of a transaction that is still running (saved_rows.h).
 *
 * A lock keeps others away from such a table until the transaction has ended. But a snapshot that is taken meanwhile keeps the
 * rows after that. So the transaction also holds a lock on a name, by which those who take snapshots recognise its tables.
 */
#ifndef KLUSTER_HIDDEN_TABLES_H
#define KLUSTER_HIDDEN_TABLES_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* From now on, all tables that this transaction locks in ACCESS EXCLUSIVE mode count as hidden. */
extern void kluster_hide_locked_tables(void);

/* The OIDs of the tables that other transactions are hiding. Without any, this costs one local lock. */
extern List *kluster_hidden_tables(void);

#endif
