/*
 * reference_turn.h: runs the actions and checks for logged changes (reference_log.h) in PostgreSQL's order.
 *
 * There they are AFTER triggers: row by row, key by key, and what an action causes goes to the end of the queue. So the changes of
 * referenced rows get turns in that same queue. Changes with no trigger between them share a turn, within which values go together
 * if nothing can tell. Referencing rows and deferred keys are checked when no turn is left.
 */
#ifndef KLUSTER_REFERENCE_TURN_H
#define KLUSTER_REFERENCE_TURN_H

#include "postgres.h"

#include "constraints/reference_step.h"

/* Stores a change, and gives it a turn if it needs one. */
extern void kluster_append_change(KlusterKeyLog *log, const KlusterKeyChange *change);

/* When the shards have all changes of the statement: does what cannot be left to its turns. */
extern void kluster_begin_turns(KlusterKeyLogs *statement);

#endif
