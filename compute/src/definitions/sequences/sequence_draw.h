/*
 * sequence_draw.h: decides how many values a compute node reserves.
 *
 * - A node that alone uses a sequence holds values ahead, which others can recall (sequence_row.h).
 * - While several use it, each reserves only for the calls that are waiting, all in one statement.
 * - With kluster.sequence_block, each has a block of its own, and the values are not in the order of the calls.
 */
#ifndef KLUSTER_SEQUENCE_DRAW_H
#define KLUSTER_SEQUENCE_DRAW_H

#include "postgres.h"

#include "definitions/sequences/sequence_row.h"

/* The values for one call. `bulk`: how many more the session would take, if the compute node cannot keep any. */
extern KlusterValues kluster_draw(const KlusterSequence *sequence, int64 bulk);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_sequence_draw_init(void);

#endif
