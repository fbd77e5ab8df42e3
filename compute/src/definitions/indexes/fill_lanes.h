/*
 * fill_lanes.h: runs the statements that fill an index column on several connections to one shard, each with a core of its own there.
 *
 * The statements must be repeatable, and concern different rows. If a lane fails for any reason, the session's own connection repeats
 * its statement, and raises the error if there is one.
 */
#ifndef KLUSTER_FILL_LANES_H
#define KLUSTER_FILL_LANES_H

#include "postgres.h"

typedef struct KlusterLanes KlusterLanes;

/* In the current memory context. Connections are opened when they are needed. */
extern KlusterLanes *kluster_begin_lanes(uint32 shard);

/* Returns while the shard executes it. */
extern void kluster_send_in_lane(KlusterLanes *lanes, const char *sql);

extern void kluster_await_lanes(KlusterLanes *lanes);

/* Also after an error. It does not wait. */
extern void kluster_close_lanes(KlusterLanes *lanes);

#endif
