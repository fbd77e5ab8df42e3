/*
 * ddl_foreign_key_place.h: decides whether a shard or the compute nodes enforce a foreign key.
 *
 * The shard is preferred: it needs no further statements and no commit in two phases. A key that the compute nodes have
 * taken over stays with them.
 */
#ifndef KLUSTER_DDL_FOREIGN_KEY_PLACE_H
#define KLUSTER_DDL_FOREIGN_KEY_PLACE_H

#include "postgres.h"

#include "utils/relcache.h"

#include "table/foreign_key_entry.h"

/* Raises the error for a foreign key that nobody can enforce. */
extern void kluster_refuse_foreign_key(const char *name, Relation relation, const char *reason);

/* Checks that `table`, which is at one end of the key of `relation`, is partitioned or a managed table. */
extern void kluster_check_linkable(const char *name, Relation relation, Relation table);

/*
 * Could a shard enforce a key between the places of these tables? Each partition of `relation` is asked for itself later.
 * Ask only for new keys: while linked tables move, they get their new shard one after the other.
 */
extern bool kluster_are_on_one_shard(Relation relation, Relation referenced);

/* Is it a new key that is NOT VALID, for which the shard would have to read a large table nevertheless, to build an index? */
extern bool kluster_would_delay(Oid constraint);

/*
 * The same for a valid key that is about to be created together with one of its columns. Writers would wait for the index, so the manager
 * has it built later (indexes/stamp_upgrade.h). So it does for any key whose index would be a long build (tables/long_build.h).
 */
extern bool kluster_postpones_index(Relation relation, const KlusterForeignKeyEntry *key);

/* Is it a new key whose columns do not fit into an index of the shard? */
extern bool kluster_lacks_room_for_key(Relation relation, Oid constraint);

/*
 * Is it a deferrable key of a new table, to a table that this transaction has used? For the shard's key, the transaction would lock
 * the referenced table against readers (ddl_autocommit.h). Applications add partitions in this way while they run, and would deadlock.
 */
extern bool kluster_would_lock_out(Relation relation, Oid constraint);

/* Has the shard a unique key on the columns of this index, to which its foreign keys can refer? */
extern bool kluster_is_shard_key(Oid index);

/* Lets the compute nodes enforce a key from now on, also for all partitions, and reviews both tables. */
extern void kluster_take_over_key(Oid constraint);

/* After the table was changed: takes over its keys, and those that refer to it, if the shard is no longer enough. */
extern void kluster_review_keys(Oid relid);

/* Checks the existing rows against new entries, as far as the compute nodes enforce them. Shards check the others. */
extern void kluster_check_references(const List *constraints);

#endif
