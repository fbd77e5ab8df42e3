/*
 * catalog_readers.h: functions in SQL that read the catalogs of large objects, also through views and other functions.
 *
 * The planner would inline them after the catalogs were replaced (shown_objects.h), and so find no objects.
 */
#ifndef KLUSTER_CATALOG_READERS_H
#define KLUSTER_CATALOG_READERS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

extern bool kluster_is_object_catalog(Oid relid);

/* Call it before the planner, for each function in FROM. */
extern void kluster_examine_function(RangeTblEntry *entry);

/* Must the examined function stay a call? */
extern bool kluster_reads_object_catalog(Oid function);

#endif
