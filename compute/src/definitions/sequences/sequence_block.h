/*
 * sequence_block.h: blocks of sequence values that this compute node has reserved.
 */
#ifndef KLUSTER_SEQUENCE_BLOCK_H
#define KLUSTER_SEQUENCE_BLOCK_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterBlock
{
	int64 first;
	int64 last;	 /* in the direction of the increment */
	int64 count; /* of values */
} KlusterBlock;

typedef struct KlusterSequence
{
	Oid relid;
	char *label;
	char *key; /* its name in the cluster, which never changes */
	int64 start;
	int64 increment;
	int64 minimum;
	int64 maximum;
	bool cycles;
} KlusterSequence;

/* Does this compute node have a block? It may be used up. */
extern bool kluster_has_block(Oid relid);

/*
 * Reserves one value of the block, which the caller must take from PostgreSQL's sequence; false if the block
 * is used up.
 */
extern bool kluster_take_from_block(Oid relid);

/* Stores the rest of a block. If there is no space, another sequence loses its block. */
extern void kluster_keep_block(Oid relid, const KlusterBlock *block);
extern void kluster_forget_block(Oid relid);

/* Those of all sequences of this database. */
extern void kluster_forget_blocks(void);

/* The same in all databases. */
extern void kluster_forget_all_blocks(void);

/*
 * Reserves up to `count` values on the metadata server, or fewer for a short sequence. Raises an error if
 * there are none left.
 */
extern KlusterBlock kluster_reserve_block(const KlusterSequence *sequence, int count);

/*
 * Reads the position of the cluster: `value` is the last used value (`given`) or the next one. Returns false
 * if nothing was reserved yet.
 */
extern bool kluster_read_position(const KlusterSequence *sequence, int64 *value, bool *given);

/* Sets the position of the cluster, like setval(). */
extern void kluster_store_position(const KlusterSequence *sequence, int64 value, bool given);

typedef struct KlusterPosition
{
	Oid relid;
	const char *key;
	int64 value;
	bool given;
} KlusterPosition;

/* The same two for a list of KlusterPosition, in one statement. A position for which nothing was reserved yet stays as it is. */
extern void kluster_read_positions(List *positions);
extern void kluster_store_positions(List *positions);

/* Stores the start of the sequence if nothing was reserved yet. */
extern void kluster_store_beginning(const KlusterSequence *sequence);

/*
 * A statement for the metadata server that sets the position: `value` is the last used value (`given`) or the
 * next one.
 */
extern char *kluster_position_text(const KlusterSequence *sequence, int64 value, bool given);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_sequence_block_init(void);

#endif
