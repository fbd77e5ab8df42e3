/*
 * key_rivals.h: lets a statement wait for others who write its values of global keys, without making them wait in turn.
 *
 * In PostgreSQL, a writer that waits for a value has not stored it yet. Here it has, in another partition. So it takes its last changes back,
 * waits, and sends them again. global_insert.h does the same for single rows whose fate is needed at once.
 */
#ifndef KLUSTER_KEY_RIVALS_H
#define KLUSTER_KEY_RIVALS_H

#include "postgres.h"

#include "nodes/execnodes.h"

/* Like kluster_probe_written_keys(), but waits in this way. `is_complete`: the statement removes no duplicate any more. */
extern void kluster_probe_in_turn(const EState *estate, const List *keys, bool is_complete);

#endif
