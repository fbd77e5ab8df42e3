/*
 * chosen_shard.h: tables whose shard nobody has named, in the catalogs of this compute node.
 *
 * Such a table depends on the foreign data wrapper. So the mark is in no dump, and earlier versions need not know it.
 */
#ifndef KLUSTER_CHOSEN_SHARD_H
#define KLUSTER_CHOSEN_SHARD_H

#include "postgres.h"

/* Records that the shard of the table was chosen for it. */
extern void kluster_mark_chosen_shard(Oid relid);

/* The shard of such a table; 0 for others. */
extern uint32 kluster_chosen_shard(Oid relid);

/* Changes the option `shard` of a table, and nothing on the shards. `shard` can be KLUSTER_ALL_SHARDS. */
extern void kluster_set_shard_option(Oid relid, uint32 shard);

#endif
