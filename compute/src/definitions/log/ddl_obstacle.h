/*
 * ddl_obstacle.h: removes what would keep this compute node from applying an entry of the log.
 *
 * The entry is committed, so it cannot be refused any more, and all later ones wait for it. Therefore sessions that are in its
 * way are ended, as on a standby server of PostgreSQL.
 */
#ifndef KLUSTER_DDL_OBSTACLE_H
#define KLUSTER_DDL_OBSTACLE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Before a statement of an entry. */
extern void kluster_clear_way(Node *statement);

/*
 * After an entry has failed: ends the sessions whose temporary objects are the reason, and the statements that were in a deadlock
 * with it. Needs no transaction.
 */
extern void kluster_end_sessions_in_way(const ErrorData *failure);

/* After the statement: takes back what kluster_clear_way() has changed in the catalogs. */
extern void kluster_restore_way(Node *statement);

/* The last resort before the node gives up: ends all sessions of this database that have temporary objects. */
extern void kluster_end_temporary_users(void);

#endif
