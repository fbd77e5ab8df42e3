/*
 * remote_rights.h: restricts which MySQL tables a definition can access.
 *
 * PostgreSQL's permissions protect the tables of its catalogs. On the shards, one account reads and writes
 * everything. So a user who can choose the remote name of a foreign table could access the tables of all
 * users. Only superusers may do this.
 */
#ifndef KLUSTER_REMOTE_RIGHTS_H
#define KLUSTER_REMOTE_RIGHTS_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Refuses statements that would give a foreign table, a schema or a database access to other tables. */
extern void kluster_check_remote_rights(Node *statement);

/* The same for one option of a foreign table; `later`: the table exists already. */
extern void kluster_check_remote_option(const char *name, bool later);

#endif
