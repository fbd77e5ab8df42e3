/*
 * routing.h: statements that need only one partition of each partitioned table.
 *
 * They are planned as if they named the partitions. So all that a shard can do for tables without partitions holds for them, and
 * the other partitions cost nothing. The partitioned tables stay in the range table, like views: privileges are checked on them,
 * and their changes invalidate the plan. An UPDATE or DELETE has its table as its root, for triggers and for rows that move.
 */
#ifndef KLUSTER_ROUTING_H
#define KLUSTER_ROUTING_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/plannodes.h"

#include "read/routing/key_values.h"

typedef struct KlusterRouting
{
	KlusterConfinement confinement; /* of all its partitioned tables; not confined if it has none */
	List *tables;					/* where they are in the statement */
	List *partitions;				/* the OID of one for each of them */
} KlusterRouting;

/* The statement and all its subqueries, always in the same order. */
extern List *kluster_queries_in(Query *query);

/* Locks the partitions that it finds. */
extern KlusterRouting kluster_find_partitions(Query *query, const KlusterParameters *parameters);

/* Would the statement do the same with the partitions in place of their tables, as far as they are known? */
extern bool kluster_can_name_partitions(Query *query, const KlusterRouting *routing);

/* Changes the statement for which they were found, or a copy of it. Returns what kluster_set_root() needs. */
extern Index kluster_name_partitions(Query *query, const KlusterRouting *routing);

/* Completes the plan of this statement. */
extern void kluster_set_root(PlannedStmt *planned, Index root);

#endif
