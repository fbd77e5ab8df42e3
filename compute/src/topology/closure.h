/*
 * closure.h: a closed cluster refuses all writes: it is a standby, or gives its role to one.
 *
 * The manager says so in the topology. A compute node may miss this, so the shards refuse the account of compute nodes too, and DDL
 * asks the metadata server (definitions/log/ddl_work.c). The checks here refuse early, and say why.
 *
 * A commit counts itself before it reads the state, and the manager reads the count after it has set the state. So at 0 no
 * transaction of this compute node can commit a write any more.
 */
#ifndef KLUSTER_CLOSURE_H
#define KLUSTER_CLOSURE_H

#include "postgres.h"

#include "topology/topology.h"

extern bool kluster_is_closed(void);

/* Raises 25006 if the cluster is closed. Otherwise the commit of this transaction checks again. */
extern void kluster_require_open(const char *command);

/* Raises 55000 if the shards do not fit each other yet. */
extern void kluster_require_readable(void);

/* After the last write of the transaction, and after its end. */
extern void kluster_begin_open_commit(void);
extern void kluster_end_open_commit(void);

/*
 * Clients that look for a server that accepts writes ask for in_hot_standby or transaction_read_only. These show the values.
 */
extern const char *kluster_show_hot_standby(void);
extern const char *kluster_show_read_only(void);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_closure_init(void);

#endif
