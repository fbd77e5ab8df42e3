/*
 * calls.h: does a statement call functions that can use tables?
 *
 * PostgreSQL prepares the functions of a statement when its executor starts. So the counts before and after tell.
 */
#ifndef KLUSTER_CALLS_H
#define KLUSTER_CALLS_H

#include "postgres.h"

#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"

typedef struct KlusterCalls
{
	uint64 volatiles;	/* they see the changes of their statement, and can change rows */
	uint64 stables;		/* they must not see them */
	uint64 last_stable; /* its number among all that the session has counted */
} KlusterCalls;

/* Is it a function in C that runs a query which its arguments give? Others in C are taken to use no tables. */
extern bool kluster_runs_given_query(Oid function);

/* During planning: does the whole statement call a function that can change rows? */
extern bool kluster_calls_volatile(const PlannerInfo *root);

/* Call it for each function that is prepared for execution. */
extern void kluster_count_call(Oid function);

/* Counts those in lists of VALUES, which PostgreSQL prepares only when it needs their row. */
extern void kluster_count_late_calls(PlanState *plan);

/* The calls that were counted after `before`; all of them for zeros. */
extern KlusterCalls kluster_calls_since(KlusterCalls before);

/* The OIDs of the STABLE functions among `calls`. Returns false if they were too many to remember. */
extern bool kluster_last_stable_calls(KlusterCalls calls, List **functions);

#endif
