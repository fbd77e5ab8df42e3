/*
 * drawn_values.h: currval() for rows that were read ahead (read_ahead.h).
 *
 * All their calls of nextval() come first. So each call is noted again when its row has its turn, for triggers, SET and RETURNING.
 */
#ifndef KLUSTER_DRAWN_VALUES_H
#define KLUSTER_DRAWN_VALUES_H

#include "postgres.h"

#include "nodes/execnodes.h"

/* In place of kluster_read_ahead_at_start(). */
extern void kluster_read_ahead_with_draws(PlanState *node);

/* Call it for each nextval(). `note` makes the value the current one of the session. */
extern void kluster_record_draw(Oid sequence, int64 value, void (*note)(Oid sequence, int64 value));

/* Must its rows and its BEFORE triggers use a sequence in turn, judged by their words? Then the rows cannot be read ahead. */
extern bool kluster_shares_sequence_with_triggers(ModifyTableState *node);

#endif
