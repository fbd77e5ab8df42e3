/*
 * stored_topology.h: the topology that database postgres keeps over a restart.
 */
#ifndef KLUSTER_STORED_TOPOLOGY_H
#define KLUSTER_STORED_TOPOLOGY_H

#include "postgres.h"

/* Sessions wait for this. For a background process in that database, which is started again when a crash clears shared memory. */
extern void kluster_publish_stored_topology(void);

#endif
