/*
 * local_waits.h: the processes that wait in PostgreSQL's lock manager, longer than its own detector needs.
 */
#ifndef KLUSTER_LOCAL_WAITS_H
#define KLUSTER_LOCAL_WAITS_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "nodes/pg_list.h"
#include "storage/lock.h"

typedef struct KlusterLocalWait
{
	int pid;
	LOCKTAG tag;
	TimestampTz since;
	List *blockers;	  /* pids */
	const char *name; /* of its session in the graph; set by the caller */
} KlusterLocalWait;

/* Takes no lock. */
extern bool kluster_has_local_waits(void);

/* A list of KlusterLocalWait. */
extern List *kluster_local_waits(void);

/* Lets the process fail with deadlock_detected, unless this wait is over. */
extern void kluster_end_local_wait(const KlusterLocalWait *wait);

#endif
