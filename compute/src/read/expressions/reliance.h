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
	List *own_paths;	  /* of functions: on the schemas that these find for the user */
	List *restricted;	  /* on the right to call these functions */
	bool on_formats;	  /* the settings that built-in code reads; the time zone only if times can occur */
	bool on_any_setting;  /* because a name or a query is computed */
	bool on_new_settings; /* because a name is computed: also on whether one is unknown or empty */
	bool on_schemas; /* because a name is computed or looked up: on all that the reader's search path finds */
	List *settings;	 /* further names */
	List *prefixes;	 /* of further names, whose ends are computed */
	uint64 digest;	 /* of their values when it was found */

	List *words;		 /* String nodes, from the bodies of functions */
	List *searched;		 /* those of them that are looked up in the reader's search path */
	bool is_opaque;		 /* a function can run queries that its words do not show */
	bool hides_sequence; /* a function can change a sequence that its words do not name */
	bool has_times;		 /* apart from the objects that the words name */
	uint64 zone;		 /* digests of the time zone, ... */
	uint64 path;		 /* ... the search path ... */
	uint64 names;		 /* ... and what it has found */
} KlusterReliance;

/* In the current memory context. */
extern KlusterReliance kluster_reliance_of(List *expressions);

extern bool kluster_relies(const KlusterReliance *reliance);

/* Would the expressions have the same values now? */
extern bool kluster_still_holds(const KlusterReliance *reliance);

/* Raises an error otherwise. For results that cannot be computed again. */
extern void kluster_require_to_hold(const KlusterReliance *reliance);

/* After a change of these tables, would its functions lack the rows that a query of `command` must see (own_changes.h)? */
extern bool kluster_would_lose_rows(const KlusterReliance *reliance, const List *changed, CommandId command);

#endif
