/*
 * partitions.h: the names, the owner and the privileges of the partitions that `distribute_by` creates.
 */
#ifndef KLUSTER_PARTITIONS_H
#define KLUSTER_PARTITIONS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * A CreateStmt for each hash partition, in the order of the remainders. They are called t_p0, t_p1 and so on, or t_1_p0 and so on
 * if one of these names is taken. Other compute nodes get the same names and the same number, whatever `count` is there.
 */
extern List *kluster_partition_statements(Oid parent, int count);

/*
 * Gives a new partition to the owner of its table, and takes default privileges away. Those would let others read rows that the
 * grants and policies of the table keep from them.
 */
extern void kluster_adopt_partition(Oid parent, Oid partition);

/* Call it after these commands of ALTER TABLE: a new owner and row level security also hold for the partitions that were adopted. */
extern void kluster_pass_on_protection(Oid relid, const List *commands);

#endif
