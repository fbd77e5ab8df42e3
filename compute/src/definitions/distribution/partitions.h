/*
 * partitions.h: the names and the schema of the parts of a distributed table (table/part.h).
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

/* Is it a distributed table, and does the running statement reach its parts? It did not before version 1.9. */
extern bool kluster_covers_parts(Oid relid);

/* Call it after a relation has got another name. Parts that the user has renamed keep their names. */
extern void kluster_rename_parts(Oid relid, const char *former);

/* Brings the parts of a relation into its schema. Their names, and those of their indexes, give way to the names there. */
extern void kluster_gather_parts(Oid relid);

/* After RENAME CONSTRAINT, which leaves the former name of a foreign key in the partitions. */
extern void kluster_rename_key_of_parts(Oid relid, const char *former, const char *name);

/* Lets a new table count as distributed before it has its parts. */
extern void kluster_expect_parts(Oid relid);

/* Is it distributed, or may it get its parts later? A backup and a snapshot mark them only after their keys. */
extern bool kluster_may_be_distributed(Oid relid);

/* Does the running statement also give it what PostgreSQL refuses for partitioned tables? Ask only if the statement needs this. */
extern bool kluster_acts_as_ordinary(Oid relid);
#define KLUSTER_AS_ORDINARY "as an ordinary table"

#endif
