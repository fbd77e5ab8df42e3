/*
 * attached_place.h: gives a table that is attached the shard that it would have got as a new partition.
 *
 * pg_dump and many tools create a partition as an ordinary table, and attach it before they fill it. Such a table is created again
 * on the other shard, and the former one is dropped at the commit. A table stays where it is if it has rows, if somebody has named
 * its shard, or if something else on its shard needs it.
 */
#ifndef KLUSTER_ATTACHED_PLACE_H
#define KLUSTER_ATTACHED_PLACE_H

#include "postgres.h"

/*
 * Call it after PostgreSQL has attached the table, which can have partitions itself, and before it inherits keys. The running
 * statement must be the one that is logged.
 */
extern void kluster_place_attached(Oid attached);

#endif
