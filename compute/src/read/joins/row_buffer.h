/*
 * row_buffer.h: lets a node of a plan be some rows ahead of their use, so that lookups know their next keys.
 *
 * Unlike read_ahead.h it keeps a limited number of rows, and the node can start again. It cannot go back.
 */
#ifndef KLUSTER_ROW_BUFFER_H
#define KLUSTER_ROW_BUFFER_H

#include "postgres.h"

#include "nodes/execnodes.h"

typedef enum KlusterBufferKind
{
	KLUSTER_RESULT_ROWS,	   /* what the node returns; they are the outer rows of its parent */
	KLUSTER_BEFORE_PROJECTION, /* what a scan, a join or a Result computes its columns from */
	KLUSTER_BEFORE_FILTER	   /* the same, before its conditions are checked */
} KlusterBufferKind;

/* How many rows of a node are needed. */
typedef struct KlusterDemand
{
	bool is_partial;   /* it may not be read to its end */
	bool may_fail;	   /* a row that is not needed could raise an error */
	LimitState *limit; /* suggests the number of rows; NULL: none does */
} KlusterDemand;

typedef struct KlusterRowBuffer KlusterRowBuffer;

/* The buffer of this kind for a node. Of two in the same node, the one with the result rows must be made last. */
extern KlusterRowBuffer *kluster_buffer_rows(PlanState *node, KlusterBufferKind kind, KlusterDemand demand);

/* The conditions that KLUSTER_BEFORE_FILTER puts off. Of an inner join these are its join filter. */
extern List *kluster_filter_of(const PlanState *node);

/* The most rows that a buffer has, and the most keys of a request. */
extern int kluster_lookup_batch_size(void);

/* The buffer with the greatest number has given out the latest row. */
extern uint64 kluster_buffer_turn(const KlusterRowBuffer *buffer);

/* Makes the row that comes after `skipped` others the input of expressions; false if it was not read yet. */
extern bool kluster_peek_row(KlusterRowBuffer *buffer, int skipped, ExprContext *context);

#endif
