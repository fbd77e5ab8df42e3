/*
 * shown_kind.h: how sharded tables appear in the catalogs.
 */
#ifndef KLUSTER_SHOWN_KIND_H
#define KLUSTER_SHOWN_KIND_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Before planning: returns the query to plan instead, if it reads the kinds of tables from the catalogs. */
extern Query *kluster_show_ordinary_tables(Query *query);

/* Does a function read these catalogs? The planner must not inline it, because that comes after the step above. */
extern bool kluster_names_shown_catalog(Oid function);

#endif
