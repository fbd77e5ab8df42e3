/*
 * ddl_foreign_key_partition.h: foreign keys of partitioned tables.
 *
 * As in PostgreSQL, the catalogs have one entry for the foreign key itself, and one for each partition of either table. Only
 * the first can be dropped.
 */
#ifndef KLUSTER_DDL_FOREIGN_KEY_PARTITION_H
#define KLUSTER_DDL_FOREIGN_KEY_PARTITION_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/relcache.h"

#include "table/foreign_key_entry.h"

/*
 * Creates the entry of a foreign key, and those for all partitions of both tables. `suits_shard`: false if the compute nodes
 * must enforce it, wherever the tables are. Returns the new entries for `relation` and its partitions.
 */
extern List *
kluster_add_foreign_key(Relation relation, const KlusterForeignKeyEntry *entry, bool suits_shard);

/*
 * Gives a new partition the foreign keys of its partitioned table, and extends those that refer to this table. Returns the
 * new entries that its rows must satisfy.
 */
extern List *kluster_inherit_foreign_keys(Oid parent, Oid partition);

/* Refuses a partition to which its own partitioned table refers. PostgreSQL does too, but will not see the key. */
extern void kluster_check_attachable(Oid parent, Oid partition);

/* Drops the entries that a partition has for the foreign keys to its table, without a check of the rows. */
extern void kluster_drop_entries_for(Oid partition);

/* Makes inherited foreign keys its own. Call it before PostgreSQL detaches the partition. */
extern void kluster_keep_foreign_keys(Oid partition);

/*
 * Hides the foreign keys from and to a partitioned table within this transaction, until kluster_show_foreign_keys(). Otherwise
 * PostgreSQL would refuse a foreign table as a partition. Call kluster_inherit_foreign_keys() afterwards.
 */
extern List *kluster_hide_foreign_keys(Oid parent);
extern void kluster_show_foreign_keys(List *hidden);

/* For VALIDATE CONSTRAINT, with which a foreign key would get its index (kluster_postpones_index()). */
extern void kluster_before_validation(Oid relid, const char *name);

#endif
