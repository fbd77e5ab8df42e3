/*
 * picture.h: the sessions of the cluster, and who waits for whom.
 *
 * It joins the locks of the shards (shard_locks.h), the reports of the compute nodes (report.h), and the locks on the metadata
 * server. These are read one after the other, so a wait that is just beginning or ending may lack its holder.
 */
#ifndef KLUSTER_PICTURE_H
#define KLUSTER_PICTURE_H

#include "postgres.h"

#include "activity/sessions/parties.h"

typedef enum KlusterScope
{
	KLUSTER_OWN_ACTIVITY, /* asks no other compute node */
	KLUSTER_ALL_ACTIVITY,
	KLUSTER_OWN_WAITS, /* asks the others only if the waits of this node lead to them */
	KLUSTER_ALL_WAITS
} KlusterScope;

/* In the current memory context. Gives a warning for each shard and compute node that it needs and lacks. */
extern KlusterParties *kluster_take_picture(KlusterScope scope);

#endif
