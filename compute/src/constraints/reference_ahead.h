/* reference_ahead.h: probes the coming changes of logs (reference_probe.h), if possible in the request that writes their rows. */
#ifndef KLUSTER_REFERENCE_AHEAD_H
#define KLUSTER_REFERENCE_AHEAD_H

#include "postgres.h"

#include "constraints/reference_step.h"

/* Call it before the next change of the log is taken. Those of the other logs at the same end go with it. */
extern void kluster_probe_ahead(KlusterKeyLog *log);

/* A probe that follows a change in its request. */
typedef struct KlusterRider
{
	const char *sql;
	KlusterProbe *probe;
	List *logs; /* of which it has all values */
} KlusterRider;

/* For a change after which the shard has all changes in these logs of its table; NULL if nothing is to follow it. */
extern KlusterRider *kluster_begin_rider(const List *logs, uint32 shard);

/* When the change has succeeded. */
extern void kluster_end_rider(KlusterRider *rider, KlusterConnection *connection);

#endif
