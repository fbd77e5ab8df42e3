/*
 * followed.h: the locks and the entries that a standby cluster gets from its primary cluster.
 *
 * The follower (src/features/standby/engines/mysql/definitions/) writes the rows of the primary's lockers as those of a compute node that does
 * not exist. So holders keep readers from a table while its form on the shard differs from its definition.
 *
 * - Such a row can arrive together with the entries of its transaction. Then the applier takes the locks, and the holder does not.
 * - Its transaction ends on the primary. Only a promotion abandons it, and holders undo its work when the cluster is open.
 * - A row without locks and with `nowait` says that the follower has waited long enough: sessions in its way are cancelled.
 */
#ifndef KLUSTER_FOLLOWED_H
#define KLUSTER_FOLLOWED_H

#include "postgres.h"

#define KLUSTER_FOLLOWED_NODE ((uint32) PG_INT32_MAX)

#endif
