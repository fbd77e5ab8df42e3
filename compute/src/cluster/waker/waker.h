/*
 * waker.h: the background process that wakes the other compute nodes, and is woken by them (base/wakeup.h).
 *
 * MySQL has no notifications. But a session can interrupt another one of its account, which writes nothing. So each waker has a
 * connection that sleeps with a user lock, and the others run KILL QUERY on the holder of this lock. The waker then lets the
 * connection sleep again, and only afterwards reads a summary of the cluster's rows. So each change is either in the summary, or
 * ends the next sleep. It also reads the summary once a second, for writers that die before their announcement or make none.
 * The summary is the most expensive statement of an idle node, so a quiet cluster reads it only every four seconds.
 */
#ifndef KLUSTER_WAKER_H
#define KLUSTER_WAKER_H

#include "postgres.h"

/* Registers the process; called once when the module is loaded. */
extern void kluster_waker_init(void);

#endif
