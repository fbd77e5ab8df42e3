/*
 * surroundings.h: the user and the settings with which a query runs.
 *
 * Parts of a query are computed early when an inner statement changes rows or ends its snapshots. This can be inside a function with
 * SECURITY DEFINER or with SET, whose rights and settings the query must not get.
 */
#ifndef KLUSTER_SURROUNDINGS_H
#define KLUSTER_SURROUNDINGS_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterSurroundings
{
	Oid user;
	int context; /* of security */
	int level;	 /* of the settings */
} KlusterSurroundings;

extern KlusterSurroundings kluster_surroundings(void);

/* After an error, the rollback brings the present ones back. */
extern void
kluster_run_in(const KlusterSurroundings *surroundings, void (*work)(void *argument), void *argument);

/* Of the present values of the settings that the expressions name in current_setting(). */
extern uint64 kluster_digest_of_settings(List *expressions);

#endif
