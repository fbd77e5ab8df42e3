/*
 * named_objects.h: the tables, types and functions that the words in the body of a function can stand for.
 */
#ifndef KLUSTER_NAMED_OBJECTS_H
#define KLUSTER_NAMED_OBJECTS_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterNamedObjects
{
	List *tables;	 /* with their partitions */
	List *with_code; /* views of users, and tables with policies */
	bool has_view;	 /* of a user, which can read any table */
	bool has_times;	 /* may lead to a value with a date or a time */
} KlusterNamedObjects;

/* In all schemas. `words`: String nodes. */
extern KlusterNamedObjects kluster_named_objects(const List *words);

/* The queries of these views, and the conditions of the policies of these tables. */
extern List *kluster_definitions_of(const List *with_code);

/* A digest of the objects that the present search path finds for them. */
extern uint64 kluster_digest_of_names(const List *words);

extern bool kluster_may_hold_times(Oid type);

#endif
