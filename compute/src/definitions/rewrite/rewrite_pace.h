/*
 * rewrite_pace.h: keeps a rewrite from running ahead of the replicas.
 */
#ifndef KLUSTER_REWRITE_PACE_H
#define KLUSTER_REWRITE_PACE_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterPace KlusterPace;

extern KlusterPace *kluster_begin_pace(void);

/*
 * Call it after each batch. Once a second it waits until the replicas of the shards have applied what was written a second ago. A
 * replica that does not answer, or is far behind for other reasons, is not waited for.
 */
extern void kluster_keep_pace(KlusterPace *pace, const List *shards);

#endif
