/*
 * part_query.h: queries that name a distributed table with ONLY, or one of its parts.
 */
#ifndef KLUSTER_PART_QUERY_H
#define KLUSTER_PART_QUERY_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Before planning: removes ONLY from the distributed tables of the query. */
extern void kluster_read_whole_tables(Query *query);

/* The same when the planner opens a table, for the functions that it has inlined. Returns true if the table has children now. */
extern bool kluster_open_whole_table(PlannerInfo *root, RelOptInfo *rel);

/*
 * May the query do with the tables what it does with their parts? `permissions`: of KlusterPermission. The catalogs cannot tell,
 * because versions before 1.9 have let a part keep other privileges and policies than its table.
 */
extern bool kluster_permits_parts(const List *permissions, bool raises);

/* Only the owner may get around the statement triggers and rules of a table. `changes`: the privileges that the statement needs. */
extern void kluster_check_change_of_part(Oid table, AclMode changes, Oid user);

#endif
