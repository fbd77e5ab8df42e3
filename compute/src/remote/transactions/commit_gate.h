/*
 * commit_gate.h: delays the decisions of all compute nodes about commits on several shards, for a moment.
 */
#ifndef KLUSTER_COMMIT_GATE_H
#define KLUSTER_COMMIT_GATE_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "nodes/pg_list.h"

#include "remote/connection.h"

/* A closed gate. Release it with kluster_open_gate(), or after an error with kluster_abandon_gate(). */
typedef struct KlusterGate
{
	KlusterConnection *connection;
	TimestampTz closed_at;
} KlusterGate;

extern void kluster_gate_init(void);

/* Have readers of this compute node just met commits on several shards? */
extern bool kluster_gate_is_busy(void);

/* Closes the gate, together with other readers unless it `is_busy`. Raises an error if the metadata server does not answer. */
extern void kluster_close_gate(KlusterGate *gate, bool is_busy);

/* Those of the transactions (KlusterGlobalTransaction) that are committed. The others stay undecided or aborted. */
extern List *kluster_committed_of(KlusterGate *gate, List *transactions);

/* Returns false if the gate may not have been closed all the time. */
extern bool kluster_open_gate(KlusterGate *gate);

/* Opens the gate, if it is closed, without waiting for the server. Never fails. */
extern void kluster_abandon_gate(KlusterGate *gate);

#endif
