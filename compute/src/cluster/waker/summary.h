/*
 * summary.h: one statement that tells which topics have news (base/wakeup.h).
 */
#ifndef KLUSTER_WAKER_SUMMARY_H
#define KLUSTER_WAKER_SUMMARY_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterSummary
{
	int topics;
	bool has_mute_peer; /* a running node whose waker does not sleep, such as one of an earlier version */
} KlusterSummary;

/* An expression for the name of the user lock with which a waker sleeps. `node`: one for the id of its compute node. */
extern char *kluster_sleep_lock(const char *node);

/* Has the metadata database all tables of the summary? Those of an earlier manager lack some. */
extern bool kluster_has_summary(void);

extern KlusterSummary kluster_read_summary(void);

/* The ids (Oid) of the other members in the last summary. */
extern const List *kluster_summary_peers(void);

#endif
