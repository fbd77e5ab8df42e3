/*
 * topology_shared.h: internal declarations of the topology's source files.
 */
#ifndef KLUSTER_TOPOLOGY_SHARED_H
#define KLUSTER_TOPOLOGY_SHARED_H

#include "postgres.h"

#include "topology/topology.h"

/* Raises an error if a document of this length does not fit into shared memory. */
extern void kluster_check_topology_size(Size length);

/* Publishes a document to all backends, unless a newer version is published already. */
extern void
kluster_publish_topology(const char *document, Size length, uint64 generation, KlusterRefusal refuses);

/* Call it after the start of the server, when the stored topology was published or there is none. */
extern void kluster_note_topology_loaded(void);

#endif
