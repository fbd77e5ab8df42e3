/*
 * reporter.h: the background process that takes the counts of this compute node to the metadata server.
 */
#ifndef KLUSTER_REPORTER_H
#define KLUSTER_REPORTER_H

#include "postgres.h"

extern void kluster_reporter_init(void);

/* Waits until the statements that have ended on this node are stored. Returns false if that takes too long. */
extern bool kluster_await_report(void);

#endif
