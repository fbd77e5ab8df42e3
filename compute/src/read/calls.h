/*
 * calls.h: does a statement call functions that can use tables?
 *
 * PostgreSQL prepares the functions of a statement when its executor starts. So the counts before and after tell.
 */
#ifndef KLUSTER_CALLS_H
#define KLUSTER_CALLS_H

#include "postgres.h"

#include "nodes/execnodes.h"

typedef struct KlusterCalls
{
	uint64 volatiles; /* they see the changes of their statement, and can change rows */
	uint64 stables;	  /* they must not see them */
} KlusterCalls;

/* Can the function change rows? In the form that check_functions_in_node() needs. */
extern bool kluster_is_volatile_code(Oid function, void *context);

/* Call it for each function that is prepared for execution. */
extern void kluster_count_call(Oid function);

/* Counts those in lists of VALUES, which PostgreSQL prepares only when it needs their row. */
extern void kluster_count_late_calls(PlanState *plan);

/* The calls that were counted after `before`; all of them for zeros. */
extern KlusterCalls kluster_calls_since(KlusterCalls before);

#endif
