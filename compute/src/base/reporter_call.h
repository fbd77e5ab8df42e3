/*
 * reporter_call.h: starts or wakes the reporter (sessions/reporter.c), which runs only while somebody needs it.
 */
#ifndef KLUSTER_REPORTER_CALL_H
#define KLUSTER_REPORTER_CALL_H

#include "postgres.h"

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_reporter_call_init(void);

/* `is_asked`: another compute node has a question. A call is lost if the reporter is just ending, so repeat it. */
extern void kluster_call_reporter(bool is_asked);

/* Makes this process the reporter until its end; false if there is one already. */
extern bool kluster_become_reporter(void);

/* For the reporter: has there been a question since the last call? */
extern bool kluster_is_reporter_asked(void);

#endif
