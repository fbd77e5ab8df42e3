/*
 * sequence_store.h: assigns the sequences of this database to the sequences of the cluster.
 */
#ifndef KLUSTER_SEQUENCE_STORE_H
#define KLUSTER_SEQUENCE_STORE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "definitions/sequences/sequence_block.h"

/*
 * Does the cluster share the values of this sequence? Not for temporary sequences, and not for those created
 * before the upgrade.
 */
extern bool kluster_is_shared_sequence(Oid relid);

/* Its name in the cluster; NULL if it is not shared. */
extern char *kluster_sequence_key(Oid relid);

/* The sequence's data from the catalogs; raises an error if it is not shared. */
extern KlusterSequence kluster_read_sequence(Oid relid);

/* The local position of the sequence: the last value, or the first one if `called` is false. */
extern void kluster_local_position(Oid relid, int64 *value, bool *called);

/* Changes what queries see. It needs no privilege and writes no WAL, because the position of the cluster is elsewhere. */
extern void kluster_set_local_position(Oid relid, int64 value, bool called);

/* See KlusterSequence; InvalidOid if the relation does not exist. */
extern Oid kluster_sequence_file(Oid relid);

/* Raises an error unless the user has one of these privileges. */
extern void kluster_check_sequence_right(Oid relid, AclMode privileges);

/* After a definition of the sequence. Compute nodes before 1.9 need CACHE 1, and their entries of the log have meant it. */
extern void kluster_settle_cache(Oid relid);

/* Records a relation that a definition has created; it may be a sequence. */
extern void kluster_note_creation(Oid relid);

/* Call it at the begin of a definition: removes the records of a failed one. */
extern void kluster_forget_creations(void);

/*
 * Registers the recorded relations as sequences of the cluster. Call it after each definition, also when the
 * log is applied.
 */
extern void kluster_sequences_defined(void);

/* Call it before a sequence is dropped. */
extern void kluster_forget_dropped_sequence(Oid relid);

#endif
