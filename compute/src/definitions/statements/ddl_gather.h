/*
 * ddl_gather.h: statements that are possible for an ordinary table, but not while it is distributed.
 *
 * RESET (distribute_by) runs before them in the same transaction, and has its own entry in the log.
 */
#ifndef KLUSTER_DDL_GATHER_H
#define KLUSTER_DDL_GATHER_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Takes back the distribution of the tables that lose a distribution column. */
extern void kluster_gather_for_drop(Node *statement);

/* Refuses inheritance for a distributed table. The mode for tests only warns and follows the hint, so that the rest of a test counts. */
extern void kluster_refuse_distributed_relatives(Node *statement);

#endif
