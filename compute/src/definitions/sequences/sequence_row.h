/*
 * sequence_row.h: the row of a sequence on the metadata server.
 *
 * `next_value` and `exhausted` mean what last_value and is_called mean in PostgreSQL. No compute node has used a later value, at any
 * time. So whoever continues from the row repeats no value: after a crash, a failover, a restore or a promotion.
 *
 * The other columns keep the values in the order of the calls:
 *
 * - `holder` is the compute node that has not used all values up to the position. No other node moves the position meanwhile.
 * - Another node that needs the sequence sets `recall`. The holder then gives its unused values back.
 * - A holder uses its values only for KLUSTER_HOLD_TIME after it has last found no recall. So the others can go on without
 *   a holder that does not answer. Its values are skipped then.
 * - `has_blocks` says that nodes may have blocks of kluster.sequence_block, which nobody recalls.
 */
#ifndef KLUSTER_SEQUENCE_ROW_H
#define KLUSTER_SEQUENCE_ROW_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "topology/freshness.h"

#define KLUSTER_HOLD_TIME KLUSTER_SECOND

/* Two numbers and two names. */
#define KLUSTER_SEQUENCE_KEY_ROOM (48 + 2 * NAMEDATALEN)

typedef struct KlusterSequence
{
	Oid relid;
	Oid file;							 /* PostgreSQL takes a new one whenever the following values change */
	char key[KLUSTER_SEQUENCE_KEY_ROOM]; /* its name in the cluster, which never changes */
	int64 start;
	int64 increment;
	int64 minimum;
	int64 maximum;
	int64 cache;
	bool cycles;
} KlusterSequence;

/* Successive values of a sequence. */
typedef struct KlusterValues
{
	int64 last;
	int64 count;
	int64 increment;
} KlusterValues;

/* The value before the first one. The distance may not fit into a signed number. */
static inline int64
kluster_value_before(const KlusterValues *values)
{
	return (int64) ((uint64) values->last - (uint64) values->count * (uint64) values->increment);
}

/* Takes up to `count` values from the beginning. */
static inline KlusterValues
kluster_split_values(KlusterValues *values, int64 count)
{
	KlusterValues first = {.count = Min(count, values->count), .increment = values->increment};

	values->count -= first.count;
	first.last = kluster_value_before(values);
	return first;
}

/* What becomes of the values of a reservation that are not needed at once. */
typedef enum KlusterKeeping
{
	KLUSTER_KEEPS_NONE,
	KLUSTER_KEEPS_HELD, /* until they are recalled */
	KLUSTER_KEEPS_BLOCK
} KlusterKeeping;

typedef struct KlusterReservation
{
	const KlusterSequence *sequence;
	int64 needed;
	int64 ahead;			/* further values; a short sequence gives fewer */
	KlusterKeeping keeping; /* changed if the values cannot be held */

	KlusterValues values;
	int64 sent_at;
	bool has_met_others;
} KlusterReservation;

/*
 * The caller of the next four has locked the sequence on this compute node. Before a change it has closed the block.
 *
 * Reserves values; fewer than needed only at the end of the sequence. Raises an error if none is left.
 */
extern void kluster_reserve(KlusterReservation *reservation);

/* `value` is the last used value (`given`) or the next one. */
extern void kluster_read_position(const KlusterSequence *sequence, int64 *value, bool *given);

/* Like setval(). Returns whether other compute nodes may still have blocks. */
extern bool kluster_store_position(const KlusterSequence *sequence, int64 value, bool given);

/* Ends the hold of this compute node. Has no effect if the position has been changed by others. */
extern void kluster_give_back(const char *key, const KlusterValues *unused);

/* The keys (String) of the sequences that others recall from this compute node. */
extern List *kluster_recalled_keys(void);

typedef struct KlusterPosition
{
	Oid relid;
	const char *key;
	int64 value;
	bool given;
} KlusterPosition;

/* For a list of KlusterPosition, in one statement and without recalls. A position for which nothing was reserved yet stays as it is. */
extern void kluster_read_positions(List *positions);
extern void kluster_store_positions(List *positions);

/* Stores the start of the sequence if nothing was reserved yet. */
extern void kluster_store_beginning(const KlusterSequence *sequence);

/*
 * A statement for the metadata server that sets the position: `value` is the last used value (`given`) or the
 * next one.
 */
extern char *kluster_position_text(const KlusterSequence *sequence, int64 value, bool given);

#endif
