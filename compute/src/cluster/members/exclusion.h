/*
 * exclusion.h: takes the shards away from another compute node.
 */
#ifndef KLUSTER_MEMBER_EXCLUSION_H
#define KLUSTER_MEMBER_EXCLUSION_H

#include "postgres.h"

/* Raises the node's fence on every shard, ends its connections, and waits until its transactions have ended. */
extern void kluster_exclude(uint32 comp_id, uint64 fence);

/* A prepared transaction outlives its connection, and may still be committed. `begun_until`: Unix time. */
extern bool kluster_has_prepared(uint32 shard, uint32 comp_id, uint32 begun_until);

#endif
