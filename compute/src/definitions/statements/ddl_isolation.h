/*
 * ddl_isolation.h: DDL on tables in REPEATABLE READ and SERIALIZABLE.
 */
#ifndef KLUSTER_DDL_ISOLATION_H
#define KLUSTER_DDL_ISOLATION_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Lets the transaction go on with locks instead of snapshots (isolation.h), if the statement can change a table on a shard. */
extern void kluster_isolate_utility(const Node *statement);

#endif
