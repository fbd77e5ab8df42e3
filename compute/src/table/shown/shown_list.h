/*
 * shown_list.h: lists of tables have each distributed table once, and none of its parts.
 *
 * Every such list, also pg_tables and information_schema, has a condition on pg_class.relkind that accepts ordinary tables. This
 * condition finds the distributed table instead of its parts. The rows of the catalogs stay visible in every other way.
 */
#ifndef KLUSTER_SHOWN_LIST_H
#define KLUSTER_SHOWN_LIST_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Before planning: changes these conditions. They always find the table, and its parts as list_wish.h says. `function`: kluster.listed_kind(). */
extern void kluster_list_whole_tables(Query *query, Oid function);

/* Does this session see a distributed table as the partitioned table that it is to PostgreSQL? */
extern bool kluster_shows_parts(void);

#endif
