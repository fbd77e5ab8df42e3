/*
 * spread.h: relations that the shards return in parts.
 *
 * A partitioned table is spread over units: one for each partition that the query needs. A join of such tables is spread too, if
 * each partition finds all its partners in one partition of the other table, on the same shard. The rows of the relation are those
 * of all its units together.
 *
 * The planner works with the partitioned tables, so it searches the order of a join only once. All expressions keep their columns.
 * A partition takes the place of its table only in the text of a statement, and only for the plan that was chosen.
 */
#ifndef KLUSTER_SPREAD_H
#define KLUSTER_SPREAD_H

#include "postgres.h"

#include "read/relation.h"

/* A node in the tree of a partitioned table. */
typedef struct KlusterPartition
{
	RelOptInfo *rel;
	const struct KlusterPartition *parent; /* NULL: it is the table that the query names */
	int position;						   /* among the partitions of the parent */
} KlusterPartition;

/* What one statement reads. */
typedef struct KlusterUnit
{
	uint32 shard;	  /* KLUSTER_ALL_SHARDS: any */
	List *partitions; /* one for each partitioned table */
} KlusterUnit;

typedef struct KlusterSpread
{
	List *units; /* at least one */

	/* Partitioned tables that have a row in each row of the relation, and none of whose partitions is in two units. */
	List *dividers;

	/* Of a table: its largest partition, which stands for all in estimates. */
	RelOptInfo *typical;
} KlusterSpread;

/* spread.c */

/*
 * Like kluster_rel(), but for any relation. It describes a partitioned table at the first call. NULL if the shards cannot return
 * the relation.
 */
extern KlusterRel *kluster_sent_rel(PlannerInfo *root, RelOptInfo *rel);

/* The number of statements for a relation. */
extern int kluster_units_of(const KlusterRel *info);

/* NULL if the table is not partitioned. `unit` may be NULL then. */
extern const KlusterPartition *kluster_partition_in(const KlusterUnit *unit, Index table);

/* The table that is read for `table`: itself, its partition in the unit, or without a unit the typical partition. */
extern RelOptInfo *kluster_stored_rel(RelOptInfo *table, const KlusterUnit *unit);

/* The number in the partition of a column of the table that the query names. */
extern AttrNumber
kluster_partition_column(PlannerInfo *root, const KlusterPartition *partition, AttrNumber column);

/* pairing.c: NULL unless the shards have the partners of all rows. One side of the join must be spread. */
extern KlusterSpread *kluster_spread_join(PlannerInfo *root, const KlusterRel *join);

/* partition_key.c. Conditions are RestrictInfos that the shards check. */

/* Do the conditions make the keys of two partitioned tables equal, in the sense of their partitioning? */
extern bool kluster_equates_keys(PlannerInfo *root, RelOptInfo *one, RelOptInfo *other, List *conditions);

/* Are rows that agree in the expressions always in the same unit? With none: has at most one unit rows? */
extern bool kluster_keeps_together(PlannerInfo *root, const KlusterRel *info, List *expressions);

#endif
