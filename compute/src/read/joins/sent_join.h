/*
 * sent_join.h: how much work a join is for a shard, which has only its native indexes for it.
 *
 * Work is counted in rows of a scan.
 */
#ifndef KLUSTER_SENT_JOIN_H
#define KLUSTER_SENT_JOIN_H

#include "postgres.h"

#include "read/partitions/spread.h"

/* A table whose index gives a join the order of the query, if the shard begins with it and looks the others up. */
typedef struct KlusterLeader
{
	RelOptInfo *table;
	double work;   /* for all rows of the join */
	List *lookups; /* for each other table: a list of it, and of the relation before it */
} KlusterLeader;

/* The work of looking up the partners of each outer row. Negative if the inner side has no index for this. */
extern double kluster_probing_work(PlannerInfo *root, RelOptInfo *outer, RelOptInfo *inner, JoinType type);

/*
 * The OIDs of the indexes that the shard is expected to use. `outer`: the relation whose rows give values; NULL: none. `unit`: NULL
 * unless the relation is spread.
 */
extern List *
kluster_native_indexes(PlannerInfo *root, RelOptInfo *rel, const RelOptInfo *outer, const KlusterUnit *unit);

/* NULL if the relation has none. */
extern KlusterLeader *kluster_leader_of(PlannerInfo *root, RelOptInfo *rel);

/* Makes the shard begin with this table. */
extern char *kluster_leader_hint(PlannerInfo *root, const KlusterLeader *leader, const KlusterUnit *unit);

/* The OIDs of all indexes that the join uses then. */
extern List *kluster_leader_indexes(PlannerInfo *root, const KlusterLeader *leader, const KlusterUnit *unit);

#endif
