/*
 * sequence.h: sequences whose values are unique among all compute nodes.
 */
#ifndef KLUSTER_SEQUENCE_H
#define KLUSTER_SEQUENCE_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "utils/rel.h"

/*
 * Call it before ALTER SEQUENCE: adapts the statement so that it works regardless of this compute node's
 * position.
 */
extern void kluster_adapt_sequence_change(AlterSeqStmt *statement);

/* Call it after ALTER SEQUENCE: the reserved values are no longer valid. */
extern void kluster_sequence_altered(const AlterSeqStmt *statement);

/*
 * A statement for the metadata server that stores the local position of the sequence; NULL if there is no
 * such sequence.
 */
extern char *kluster_sequence_position(Oid relid);

/*
 * Call it before a dump reads the sequence: sets the local position to the position of the cluster, after
 * which no value was used.
 */
extern void kluster_sequence_dumped(Oid relid);

/* The same for any other query, if another compute node has reserved later values. This one loses the rest of its block then. */
extern void kluster_sequence_read(Oid relid);

/* Lets a sequence that this statement has created continue after a value. */
extern void kluster_sequence_used_up_to(Oid relid, int64 last);

/*
 * Call it after TRUNCATE ... RESTART IDENTITY: restarts the sequences of these tables on all compute nodes.
 */
extern void kluster_identities_restarted(List *relations);

#endif
