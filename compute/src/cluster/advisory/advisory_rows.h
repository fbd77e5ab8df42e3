/*
 * advisory_rows.h: the messenger makes the rows of this compute node agree with the locks that PostgreSQL has.
 */
#ifndef KLUSTER_ADVISORY_ROWS_H
#define KLUSTER_ADVISORY_ROWS_H

#include "postgres.h"

/* Writes rows for the locks that were taken while this compute node was alone. Can be repeated. */
extern void kluster_publish_advisory_locks(void);

/* Deletes the rows of locks that no session has or waits for. */
extern void kluster_sweep_advisory_locks(void);

/* Repeats a sweep that had to keep the rows (crash.h). It is a step of its own, because the lease must not depend on the shards. */
extern void kluster_sweep_after_crash(void);

#endif
