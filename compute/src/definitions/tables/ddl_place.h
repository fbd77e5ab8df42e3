/*
 * ddl_place.h: chooses the shard for a new table.
 *
 * The tables of an application refer to each other, are joined, and change in the same transactions. All of
 * this needs one shard, or is faster there. So a new table joins those that exist: on the shard with the most
 * tables of its schema, or else of its database. The first table of a database goes to the shard with the
 * least data. Partitions have their own rules (placement/partition_place.h).
 */
#ifndef KLUSTER_DDL_PLACE_H
#define KLUSTER_DDL_PLACE_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* The shard for a new table in this schema. */
extern uint32 kluster_place_table(Oid namespace);

/* The ids of the shards that can get a new table now, in ascending order. Raises an error if there is none. */
extern List *kluster_accepting_shards(void);

/* The one of these shards that has the least data. Asks each of them. */
extern uint32 kluster_emptiest_shard(const List *shards);

/* The shard that a partitioned table names for its partitions, or else the nearest table above it; NULL: none. */
extern char *kluster_shard_for_partitions(Oid parent);

/* Raises an error unless WITH (shard = ...) can have this value: the id of a shard that accepts tables, or all. */
extern void kluster_check_shard(const char *shard);

#endif
