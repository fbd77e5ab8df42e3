/*
 * ddl_scope.h: the statements that wait for all other DDL (log/ddl_turn.h).
 */
#ifndef KLUSTER_DDL_SCOPE_H
#define KLUSTER_DDL_SCOPE_H

#include "postgres.h"

#include "cluster/locks/lock.h"
#include "nodes/nodes.h"

/* NULL: it runs beside other DDL. */
extern KlusterLock *kluster_scope_of(Node *statement);

#endif
