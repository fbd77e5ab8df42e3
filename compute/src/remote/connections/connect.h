/*
 * connect.h: opens connections to the servers of the current topology.
 */
#ifndef KLUSTER_CONNECT_H
#define KLUSTER_CONNECT_H

#include "remote/connections/state.h"

/* Returns an open connection for this purpose to the server in the current topology. */
extern KlusterConnection *kluster_reach(KlusterPurpose purpose, uint32 shard);

/*
 * Makes sure that the connection works and leads to the server in the current topology. During a failover it
 * waits for kluster.failover_timeout, then raises an error.
 */
extern void kluster_make_ready(KlusterConnection *connection);

/*
 * Connects to the server of the connection, without the settings of a session. Returns false if it does not succeed before
 * `until`.
 */
extern bool kluster_connect(KlusterConnection *connection, TimestampTz until);

/* Closes the connection and opens it again to the server in the current topology; one attempt. */
extern void kluster_reopen(KlusterConnection *connection);

/* Sets the node that a connection for replicas leads to; 0: the primary. It must have no open result. */
extern void kluster_lead_to_replica(KlusterConnection *connection, uint32 replica);

/* Closes the connection to a replica that has failed. It leads to the primary afterwards. `reason`: NULL for its last error. */
extern void kluster_leave_replica(KlusterConnection *connection, const char *reason);

/* Has the server closed an idle connection, or sent an unexpected message, e.g. that it will close it? */
extern bool kluster_is_gone(KlusterConnection *connection);

#endif
