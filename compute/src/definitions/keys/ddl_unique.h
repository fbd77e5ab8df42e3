/*
 * ddl_unique.h: checks the existing rows against a new unique index of which the shard has no unique key.
 */
#ifndef KLUSTER_DDL_UNIQUE_H
#define KLUSTER_DDL_UNIQUE_H

#include "postgres.h"

/* Does nothing for other indexes. Includes those of the partitions. The shards must have the columns. */
extern void kluster_check_unique_rows(Oid index);

#endif
