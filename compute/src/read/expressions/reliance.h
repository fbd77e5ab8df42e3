/*
 * reliance.h: the parts of its surroundings (surroundings.h) on which a result depends.
 *
 * PostgreSQL computes a row with the user and the settings of whoever asks for it. So what was computed early is only given to a reader for
 * whom these parts are the same.
 */
#ifndef KLUSTER_RELIANCE_H
#define KLUSTER_RELIANCE_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterReliance
{
	bool on_user;
	bool on_formats;	 /* the time zone, and the other settings for conversions */
	bool on_any_setting; /* of the application, because a name is computed */
	List *settings;		 /* further names */
	uint64 digest;		 /* of their values when it was found */
} KlusterReliance;

/* In the current memory context. */
extern KlusterReliance kluster_reliance_of(List *expressions);

extern bool kluster_relies(const KlusterReliance *reliance);

/* Would the expressions have the same values now? */
extern bool kluster_still_holds(const KlusterReliance *reliance);

/* Raises an error otherwise. For results that cannot be computed again. */
extern void kluster_require_to_hold(const KlusterReliance *reliance);

#endif
