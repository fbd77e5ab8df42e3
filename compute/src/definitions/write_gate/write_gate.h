/*
 * write_gate.h: a database that answers queries, but refuses writes or DDL on all compute nodes.
 *
 * The state is in the options of the database's foreign server. It changes by an entry of the DDL log, so a compute node that was
 * down or is new gets it like any definition.
 *
 * - A transaction that writes takes a weak lock on the view kluster.write_gate, and reads the state afterwards. This costs no
 *   round trip.
 * - A change of the state takes a conflicting lock on all compute nodes (cluster/locks/table_locks.h). So it waits for the
 *   writers, and each node keeps new ones waiting until it has applied the change.
 * - A node that has missed the change cannot use the shards before it has caught up (remote/connections/fence.h). Its sessions may
 *   have passed the gate before that, so a commit reads the state again.
 *
 * Temporary tables, roles and databases are not concerned. A closed cluster (topology/closure.h) refuses at the same places, and
 * there also roles and databases.
 */
#ifndef KLUSTER_WRITE_GATE_H
#define KLUSTER_WRITE_GATE_H

#include "postgres.h"

#include "nodes/plannodes.h"

#include "cluster/locks/lock.h"

/* Values of the option `refuses`. */
#define KLUSTER_REFUSES_WRITES "writes"
#define KLUSTER_REFUSES_DDL "ddl"

/* These raise 25006 if the gate refuses what is about to happen. */
extern void kluster_gate_query(const PlannedStmt *planned);
extern void kluster_gate_write(const char *command);
extern void kluster_gate_rows(Oid relid, const char *command);

/* For COPY and TRUNCATE. */
extern void kluster_gate_utility(Node *statement);

/* For a statement that goes into the DDL log. */
extern void kluster_gate_definition(Node *statement);

/* After the last write of the transaction. */
extern void kluster_gate_commit(void);

extern void kluster_leave_write_gate(void);

/* The locks for a change of the state. The weaker one only keeps other changes out. */
extern KlusterLock *kluster_write_gate_lock(bool stops_writers);

/* Is it certain that no session without a pass writes? */
extern bool kluster_has_no_writers(void);

#endif
