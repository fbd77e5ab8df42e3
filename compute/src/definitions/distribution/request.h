/*
 * request.h: what a statement says about the distribution of its table (docs/sql/distribution.md).
 *
 * The parameters are not stored. The result is an ordinary partitioned or mirrored table.
 */
#ifndef KLUSTER_DISTRIBUTION_REQUEST_H
#define KLUSTER_DISTRIBUTION_REQUEST_H

#include "postgres.h"

#include "nodes/parsenodes.h"

typedef struct KlusterDistribution
{
	List *columns;	/* of String; NIL if the statement has PARTITION BY, or names no key */
	int partitions; /* 0: the table is mirrored, or on one shard */
	bool mirrors;
} KlusterDistribution;

/* Adds the parameters for which a dump has comments (table/shown/dumped_table.h). `source`: the text of the statement. */
extern void kluster_read_dumped_distribution(CreateStmt *statement, const char *source);

/*
 * Removes `distribute_by` and `partitions` from CREATE TABLE, and adds PARTITION BY for the first. NULL if it has neither of
 * them.
 */
extern KlusterDistribution *kluster_take_distribution(CreateStmt *statement);

/* Does the statement ask to distribute or to mirror an existing table, or to change its distribution, also in a wrong way? */
extern bool kluster_asks_for_distribution(const AlterTableStmt *statement);

/* Reads such a statement for a locked table, and records it for the other compute nodes. */
extern KlusterDistribution *kluster_read_distribution(Oid relid, const AlterTableStmt *statement);

/* Refuses the parameters in a statement that stays on this compute node. */
extern void kluster_refuse_local_distribution(const Node *statement);

#endif
