/*
 * signals.h: cancels the statement of a session, or ends the session, on any compute node.
 */
#ifndef KLUSTER_SIGNALS_H
#define KLUSTER_SIGNALS_H

#include "postgres.h"

#include "activity/sessions/peers.h"

/* For the responder: does what the question of another compute node asks, if its role may. */
extern StringInfo kluster_answer_signal(const KlusterQuestion *question);

#endif
