/*
 * wakeup.h: wakes the processes of this compute node when the metadata server may have something new for them.
 *
 * A process notes the time, reads the metadata server, and then sleeps until one of its topics has been raised since that time.
 * The waker (cluster/waker/waker.h) raises them for the changes of others. While it does not work, all topics count as raised
 * after kluster.ddl_poll_interval. A wake-up carries no data, so a lost one can only cause a delay.
 *
 * Times are those of kluster_clock(), and pauses are in ms. None of these functions raises an error.
 */
#ifndef KLUSTER_WAKEUP_H
#define KLUSTER_WAKEUP_H

#include "postgres.h"

#include "base/clock.h"

typedef enum KlusterTopic
{
	KLUSTER_ON_MEMBERS = 1 << 0,
	KLUSTER_ON_LOCKERS = 1 << 1,
	KLUSTER_ON_LOG = 1 << 2,
	KLUSTER_ON_STATISTICS = 1 << 3,
	KLUSTER_ON_NOTIFICATIONS = 1 << 4,
	KLUSTER_ON_CLAIMS = 1 << 5, /* somebody waits for an advisory lock */
	KLUSTER_ON_WAITS = 1 << 6,	/* somebody has waited so long that it may be a deadlock */
	KLUSTER_ON_QUESTIONS = 1 << 7,
	KLUSTER_ON_PEERS = 1 << 8, /* anything that another node has announced; for work in progress */

	/* Requests of this node's own processes. */
	KLUSTER_ON_MESSENGER = 1 << 9,
	KLUSTER_ON_ANNOUNCEMENT = 1 << 10
} KlusterTopic;

/* The waker raises the topics for lockers, claims, waits and questions again within this time, as long as there are some. */
#define KLUSTER_TOPIC_LASTS (1500 * KLUSTER_MILLISECOND)

#define KLUSTER_TOPIC_COUNT 11
#define KLUSTER_ALL_TOPICS ((1 << KLUSTER_TOPIC_COUNT) - 1)

/* `topics`: a set of KlusterTopic. */
extern void kluster_wake(int topics);

/* Wakes the other compute nodes. Call it after the commit of a change that they must see. It does not wait. */
extern void kluster_wake_peers(void);

extern bool kluster_is_raised(int topics, int64 since);

/* Also returns when the latch is set. The caller checks for interrupts. */
extern void kluster_await_topics(int topics, int64 since, long pause, uint32 wait_event);

/* A session that reads the metadata server until other compute nodes have done something. */
typedef struct KlusterPeerWait
{
	int64 begun_at;
	int64 read_at;
	int reads;
	long fallback; /* the longest time between two reads; the caller may raise it */
} KlusterPeerWait;

/* Before the first read. */
extern KlusterPeerWait kluster_begin_peer_wait(void);

/* Sleeps for at most `pause`. Returns whether it is time for the next read. */
extern bool kluster_await_peers(KlusterPeerWait *wait, long pause, uint32 wait_event);

/* For the waker: it works, and reads the next summary at this time; 0: it does not work. */
extern void kluster_note_watched(int64 time);

/* For a process that waits for more than its latch: sets the latch when one of these topics is raised. */
extern void kluster_subscribe(int topics);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_wakeup_init(void);

#endif
