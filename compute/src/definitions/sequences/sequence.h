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

/* Call it after ALTER SEQUENCE. */
extern void kluster_sequence_altered(const AlterSeqStmt *statement);

/*
 * A statement for the metadata server that stores the local position of the sequence; NULL if there is no
 * such sequence.
 */
extern char *kluster_sequence_position(Oid relid);

/* Call it before the sequence is read: sets the local position to that of the cluster. */
extern void kluster_show_position(Oid relid);

/* Lets a sequence that this statement has created continue after a value. */
extern void kluster_sequence_used_up_to(Oid relid, int64 last);

/* Calls `run`, which executes TRUNCATE ... RESTART IDENTITY, and restarts the sequences in the cluster. */
extern void kluster_restart_identities(void (*run)(void *argument), void *argument);

#endif
