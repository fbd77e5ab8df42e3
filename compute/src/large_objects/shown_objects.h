/*
 * shown_objects.h: shows the large objects of the shards in pg_largeobject_metadata, pg_largeobject and pg_description.
 *
 * For a superuser, ONLY gives the rows that this compute node has itself.
 */
#ifndef KLUSTER_SHOWN_OBJECTS_H
#define KLUSTER_SHOWN_OBJECTS_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/plannodes.h"

/* Before planning: replaces these catalogs by subqueries. */
extern void kluster_show_large_objects(Query *query, const char *source);

/* Turns COPY of these catalogs into COPY of a query. Returns other utility statements as they are. */
extern PlannedStmt *kluster_copy_shown_objects(PlannedStmt *planned);

#endif
