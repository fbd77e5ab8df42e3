/*
 * surroundings.h: the user and the settings with which a query runs.
 *
 * Parts of a query are computed early when an inner statement changes rows or ends its snapshots. This can be inside a function with
 * SECURITY DEFINER or with SET, whose rights and settings the query must not get.
 */
#ifndef KLUSTER_SURROUNDINGS_H
#define KLUSTER_SURROUNDINGS_H

#include "postgres.h"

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

#endif
