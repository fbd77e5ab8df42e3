/*
 * hash_key.h: the columns by which a table can be distributed.
 */
#ifndef KLUSTER_HASH_KEY_H
#define KLUSTER_HASH_KEY_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "utils/relcache.h"

/* Checks the columns (String) of a table that an analysed statement is about to create. */
extern void kluster_check_new_key_columns(const CreateStmt *statement, const List *columns);

/* The same for an existing table. */
extern void kluster_check_key_columns_of(Relation table, const List *columns);

extern bool kluster_can_distribute_by(Oid type);

/* Refuses a table that is partitioned by hash, if another compute node would compute other hashes. */
extern void kluster_check_stable_hash(Oid relid);

/* For a new index of a distributed table: tells what it costs if it is a global key (table/global_key.h), or refuses it. */
extern void kluster_admit_index(Oid index);

/* The same for all indexes of a table that is being distributed. */
extern void kluster_check_partitioned_keys(Oid relid);

#endif
