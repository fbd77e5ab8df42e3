/*
 * decision_writer.h: the background process that writes the decisions of this node's sessions (decision_queue.h).
 */
#ifndef KLUSTER_DECISION_WRITER_H
#define KLUSTER_DECISION_WRITER_H

#include "postgres.h"

/* Registers the process; called once when the module is loaded. */
extern void kluster_decision_writer_init(void);

#endif
