/*
 * sequence_store.h: assigns the sequences of this database to the sequences of the cluster.
 */
#ifndef KLUSTER_SEQUENCE_STORE_H
#define KLUSTER_SEQUENCE_STORE_H

#include "postgres.h"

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

/*
 * Forces CACHE 1. Otherwise sessions would keep values of blocks that the compute node has already used up or
 * given back. The blocks replace the cache.
 */
extern void kluster_forbid_cache(Oid relid);

/* Records a relation that a definition has created; it may be a sequence. */
extern void kluster_note_creation(Oid relid);

/* Call it at the begin of a definition: removes the records of a failed one. */
extern void kluster_forget_creations(void);

/*
 * Registers the recorded relations as sequences of the cluster. Call it after each definition, also when the
 * log is applied.
 */
extern void kluster_sequences_defined(void);

#endif
