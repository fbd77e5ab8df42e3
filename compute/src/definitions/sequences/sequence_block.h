/*
 * sequence_block.h: the values that this compute node has reserved and not used yet, in shared memory.
 */
#ifndef KLUSTER_SEQUENCE_BLOCK_H
#define KLUSTER_SEQUENCE_BLOCK_H

#include "postgres.h"

#include "definitions/sequences/sequence_row.h"

/* A compute node holds values after this many reservations between which no other node has used the sequence. */
#define KLUSTER_CALM_RESERVATIONS 8

typedef struct KlusterBlock
{
	Oid database; /* these two are its key */
	Oid relid;
	Oid file; /* InvalidOid: the values must not be used */
	char key[KLUSTER_SEQUENCE_KEY_ROOM];
	KlusterValues unused;
	KlusterKeeping keeping;
	bool is_chosen;	   /* by kluster.sequence_block */
	int64 valid_until; /* for held values */
	int64 used_at;
	int unrest; /* the calm reservations that are still missing */
} KlusterBlock;

/* Lets one process of this compute node use the row of the sequence. After an error, PostgreSQL releases the lock. */
extern void kluster_lock_sequence(Oid relid);
extern void kluster_unlock_sequence(Oid relid);

/* Takes the values for one call, which CACHE may make several; false if there are none. Needs no lock. */
extern bool kluster_take_from_block(const KlusterSequence *sequence, KlusterValues *values);

/* A copy of the block; false if there is none that can be used. */
extern bool kluster_find_block(const KlusterSequence *sequence, KlusterBlock *block);

/*
 * Ends the use of the block, and gives held values back. `goes_on`: the caller moves the position next, which ends a hold too.
 * Returns what is known about the sequence then; all zero if nothing.
 */
extern KlusterBlock kluster_close_block(Oid relid, bool goes_on);

/* The same for a sequence of any database, which this function locks. */
extern void kluster_close_block_in(Oid database, Oid relid);

/* If there is no space, another sequence loses its block. */
extern void kluster_keep_block(const KlusterBlock *block);

/* Ends the use of the blocks of this database. Never fails. */
extern void kluster_forget_blocks(void);

/* The same in all databases. */
extern void kluster_forget_all_blocks(void);

/* Will this compute node stop? Then it holds no values, because the others would have to wait for the end of the hold. */
extern bool (*kluster_is_leaving)(void);

/* Can another compute node recall values from this one? */
extern bool kluster_holds_values(void);

/* For the member worker: prolongs the holds, and gives back what is recalled or idle. Returns whether more may be left. */
extern bool kluster_tend_blocks(void);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_sequence_block_init(void);

#endif
