/*
 * choice.h: which nodes of a shard can serve this session, and which of them it gets.
 */
#ifndef KLUSTER_CHOICE_H
#define KLUSTER_CHOICE_H

#include "postgres.h"

#include "topology/freshness.h"

/* A shard at one moment. It is valid as long as the topology (topology.h). */
typedef struct KlusterChoice
{
	const KlusterShard *shard;
	uint64 version;			/* of the topology */
	bool knows_definitions; /* see fence.h */
	int64 now;
	int64 wanted_since; /* see kluster_want_freshness() */
	int64 needed;		/* a replica must be fresher than this time */
	uint32 avoided;		/* a replica that has just failed this session; 0: none */
} KlusterChoice;

/*
 * Begins a choice, and lets the watcher measure the shard. `needed` is raised for the session's writes and for DDL. Returns false
 * if the shard has no replicas or no primary.
 */
extern bool kluster_begin_choice(KlusterChoice *choice, uint32 shard, int64 needed);

/* Waits briefly if the watcher has only just been asked for this shard, and begins the choice again. */
extern bool kluster_await_measurement(KlusterChoice *choice);

/* Why the node cannot serve a read now; NULL if it can. */
extern const char *kluster_objection(const KlusterChoice *choice, const KlusterNode *node);

/* The node for this session. `current`: the replica that it has had so far; 0: none. */
extern const KlusterNode *kluster_choose_node(const KlusterChoice *choice, uint32 current);

#endif
