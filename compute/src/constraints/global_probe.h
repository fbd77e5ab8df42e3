/*
 * global_probe.h: asks the other partitions of a global key (table/global_key.h) for values, in one request for each shard.
 *
 * It hopes that none has them. It waits for no row, and begins no branch, so an insert still commits on one shard. What it finds is only
 * a doubt, which conflict_check.h decides.
 */
#ifndef KLUSTER_GLOBAL_PROBE_H
#define KLUSTER_GLOBAL_PROBE_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "constraints/conflict_search.h"

/* Of all probes that are asked together. MySQL uses no index for too many ranges. */
#define KLUSTER_PROBED_ROWS 200

typedef struct KlusterKeyProbe
{
	Oid global;
	List *rows;		   /* of KlusterIndexRow */
	List *homes;	   /* for each of them the index that has it, which is not asked */
	List *doubts;	   /* the indexes of the partitions that may have one of the rows */
	bool has_met_lock; /* so another transaction may be writing such a row */
} KlusterKeyProbe;

/*
 * Sets the last two members of the KlusterKeyProbes. `locking`: " FOR SHARE" or " FOR UPDATE", which also finds what others are writing;
 * or "" for the rows that this transaction sees. Allocates in the current memory context.
 */
extern void kluster_probe_keys(const List *probes, const char *locking);

#endif
