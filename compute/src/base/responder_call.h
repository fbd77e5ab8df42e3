/*
 * responder_call.h: starts or wakes the responder (activity/sessions/responder.c), which runs only while somebody needs it.
 */
#ifndef KLUSTER_RESPONDER_CALL_H
#define KLUSTER_RESPONDER_CALL_H

#include "postgres.h"

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_responder_call_init(void);

/* `is_asked`: another compute node has a question. A call is lost if the responder is just ending, so repeat it. */
extern void kluster_call_responder(bool is_asked);

/* Makes this process the responder until its end; false if there is one already. */
extern bool kluster_become_responder(void);

/* For the responder: has there been a question since the last call? */
extern bool kluster_is_responder_asked(void);

#endif
