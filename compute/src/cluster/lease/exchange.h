/*
 * exchange.h: statements on the tables of the metadata server in which compute nodes exchange advisory locks, notifications and
 * waits.
 *
 * They have a connection of their own, where @cluster and @node are the ids of this cluster and compute node. A MySQL transaction
 * is always sent as one text, so a compute node that freezes keeps no row locked.
 */
#ifndef KLUSTER_EXCHANGE_H
#define KLUSTER_EXCHANGE_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "remote/connection.h"

/* It is closed after each error, which would end the locks that DDL has on the first connection. */
#define KLUSTER_EXCHANGE_CONNECTION 9

/* Takes a turn, until the end of the MySQL transaction. Its argument is the id of the turn. */
#define KLUSTER_TAKE_TURN \
	"INSERT INTO kluster_turns (cluster_id, id) VALUES (@cluster, %u) ON DUPLICATE KEY UPDATE newest = newest; "

/* Sets @has_lease, and keeps it so until the end of the MySQL transaction. Nobody would remove rows that were written without. */
#define KLUSTER_HOLD_LEASE \
	"SELECT COUNT(*) INTO @has_lease FROM kluster_leases WHERE cluster_id = @cluster AND comp_id = @node FOR SHARE; "

/* The turn that counts the notifications. */
#define KLUSTER_NOTIFY_TURN 0

typedef struct KlusterRow
{
	char **values; /* NULL for NULL; the others end with a zero byte */
	unsigned long *lengths;
} KlusterRow;

extern KlusterConnection *kluster_exchange_connection(void);

/* Executes statements once, and returns the rows (KlusterRow) of the last one, which alone may have some. */
extern List *kluster_exchange(const char *sql);

/* The same for statements that can be repeated: this is done during a failover (contention.h). */
extern List *kluster_insist_on_exchange(const char *sql);

/* Executes a change once, and returns the number of rows that it has matched. */
extern uint64 kluster_exchange_count(const char *sql);

/* Executes statements that can be repeated, without raising an error; false if they have not succeeded within this time. */
extern bool kluster_try_exchange(const char *sql, int milliseconds);

/* A column as a number; 0 for NULL. */
extern uint64 kluster_number_in(const KlusterRow *row, int column);

/* The first column of the first row as a number; 0 without a row. */
extern uint64 kluster_first_number(List *rows);

/* A name as a binary literal. */
extern char *kluster_name_literal(const char *name);

#endif
