/*
 * watcher.c: the background worker that measures how fresh the replicas are (topology/freshness.h).
 *
 * It asks each node for its gtid_executed, and looks up that of a replica in the history of the primary. So it needs no state of the
 * replication, and a replica that is stopped, delayed, being cloned or a member of a group is no special case. It watches only the
 * shards whose replicas sessions want, and ends when there are none.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "base/worker.h"
#include "remote/replicas/history.h"
#include "remote/replicas/probe.h"
#include "topology/freshness.h"
#include "topology/topology.h"

#define EXECUTED "SELECT @@GLOBAL.gtid_executed"

/* Between two questions to a primary. Replicas are asked after each of its answers. */
#define PAUSE (50 * KLUSTER_MILLISECOND)
#define PAUSE_AFTER_FAILURE (500 * KLUSTER_MILLISECOND)

/* After this time without an answer, sessions give up the statements that they have sent to the node. */
#define PATIENCE (2 * KLUSTER_SECOND)

/* A replica can apply a transaction before the primary has committed it, which waits for acknowledgements. */
#define AHEAD_FOR KLUSTER_SECOND

extern PGDLLEXPORT void kluster_replica_watcher_main(Datum argument);

typedef struct Watched
{
	uint32 id;
	KlusterProbe probe;
	int64 asked_at;
	int64 due_at;
	int64 answered_at;
	KlusterReplicaState failure; /* of the last question; KLUSTER_UNMEASURED: none */
	KlusterGtidSet *executed;	 /* its last answer; NULL: none */

	/* Of a replica. */
	KlusterGtidSet *earlier; /* its answer before the current question to the primary; NULL: none */
	bool is_ahead;			 /* the primary has lacked some of these */
	int64 agreed_at;		 /* when the primary last had all its transactions; 0: never */
} Watched;

typedef struct Shard
{
	uint32 id;
	bool is_wanted;
	int count;
	Watched *nodes;
	Watched *primary;
	KlusterHistory history;
} Shard;

static List *shards = NIL;
static int node_count = 0;
static uint64 version = 0;
static char *own_prefix = NULL; /* of the names of this compute node's branches */

static void
replace_set(KlusterGtidSet **set, KlusterGtidSet *by)
{
	if (*set != NULL)
		pfree(*set);
	*set = by;
}

static void
publish(const Shard *shard, const Watched *replica, int64 now)
{
	KlusterFreshness freshness = {.state = replica->failure, .answered_at = replica->answered_at};

	if (replica->executed != NULL && replica->is_ahead &&
		(replica->agreed_at == 0 || now - replica->agreed_at > AHEAD_FOR))
		freshness.state = KLUSTER_DIVERGED;
	else if (replica->executed != NULL && replica->agreed_at != 0)
	{
		freshness.state = KLUSTER_FOLLOWING;
		freshness.as_of = kluster_time_of_gtids(&shard->history, replica->executed);
	}
	kluster_publish_freshness(replica->id, version, &freshness);
}

static void
compare(Watched *replica, const KlusterGtidSet *own, const KlusterGtidSet *of_primary, int64 now)
{
	replica->is_ahead = !kluster_has_all_gtids(of_primary, own);
	if (!replica->is_ahead)
		replica->agreed_at = now;
}

/* The names are valid as long as the answer. */
static List *
own_branches(MYSQL_RES *answer)
{
	List *names = NIL;
	MYSQL_ROW row;

	while ((row = mysql_fetch_row(answer)) != NULL)
		if (strncmp(row[3], own_prefix, strlen(own_prefix)) == 0)
			names = lappend(names, row[3]);
	return names;
}

static void
take_from_primary(Shard *shard, int64 now)
{
	const Watched *primary = shard->primary;
	List *prepared = own_branches(primary->probe.answers[0]);

	kluster_extend_history(&shard->history, primary->asked_at, prepared, primary->executed);
	list_free(prepared);
	for (Watched *node = shard->nodes; node < shard->nodes + shard->count; node++)
	{
		if (node == primary || node->failure != KLUSTER_UNMEASURED)
			continue;
		if (node->earlier != NULL)
			compare(node, node->earlier, primary->executed, now);
		node->due_at = now;
		publish(shard, node, now);
	}
}

static void
take_from_replica(const Shard *shard, Watched *replica, int64 now)
{
	const KlusterGtidSet *of_primary = shard->primary->executed;

	/* If it has more, only the next answer of the primary can tell why. */
	if (of_primary != NULL && kluster_has_all_gtids(of_primary, replica->executed))
		compare(replica, replica->executed, of_primary, now);
	publish(shard, replica, now);
}

/* The node may come back with other data, so nothing that it has said counts any more. */
static void
forget_node(Watched *node)
{
	kluster_close_probe(&node->probe);
	replace_set(&node->executed, NULL);
	replace_set(&node->earlier, NULL);
	node->is_ahead = false;
	node->agreed_at = 0;
}

static void
note_failure(const Shard *shard, Watched *node, KlusterReplicaState failure, const char *reason, int64 now)
{
	if (node->failure != failure)
		ereport(LOG, (errmsg("the lag of replicas cannot be measured at %s:%u (shard %u): %s",
							 node->probe.host, node->probe.port, shard->id, reason)));
	node->failure = failure;
	node->due_at = now + PAUSE_AFTER_FAILURE;
	forget_node(node);
	if (node != shard->primary)
		publish(shard, node, now);
}

static void
take_answer(Shard *shard, Watched *node, int64 now)
{
	MYSQL_ROW row = mysql_fetch_row(node->probe.answers[node == shard->primary ? 1 : 0]);

	/* Without GTIDs, every replica would seem to have everything. */
	replace_set(&node->executed,
				row == NULL || row[0] == NULL || row[0][0] == '\0' ? NULL : kluster_parse_gtids(row[0]));
	if (node->executed == NULL)
	{
		note_failure(shard, node, KLUSTER_UNREACHABLE, "it has no GTIDs", now);
		return;
	}
	node->failure = KLUSTER_UNMEASURED;
	node->answered_at = now;
	node->due_at = now + (node == shard->primary ? PAUSE : 2 * PAUSE);
	if (node == shard->primary)
		take_from_primary(shard, now);
	else
		take_from_replica(shard, node, now);
	kluster_finish_probe(&node->probe);
}

static void
follow_probe(Shard *shard, Watched *node, int happened)
{
	int64 now;

	kluster_continue_probe(&node->probe, happened);
	now = kluster_clock();
	if (node->probe.state == KLUSTER_PROBE_ANSWERED)
		take_answer(shard, node, now);
	else if (node->probe.state == KLUSTER_PROBE_FAILED)
		note_failure(shard, node, KLUSTER_UNREACHABLE, mysql_error(node->probe.mysql), now);
	else if (node->probe.state != KLUSTER_PROBE_IDLE && happened == 0 && now - node->asked_at > PATIENCE)
		note_failure(shard, node, KLUSTER_SILENT, "it does not answer", now);
}

static void
ask(Shard *shard, Watched *node)
{
	for (int i = 0; node == shard->primary && i < shard->count; i++)
	{
		Watched *other = &shard->nodes[i];

		replace_set(&other->earlier, other->executed == NULL ? NULL : kluster_copy_gtids(other->executed));
	}
	node->asked_at = kluster_clock();
	kluster_start_probe(&node->probe);
	follow_probe(shard, node, 0);
}

static void
leave_shard(Shard *shard)
{
	for (Watched *node = shard->nodes; node < shard->nodes + shard->count; node++)
	{
		forget_node(node);
		node->failure = KLUSTER_UNMEASURED;
		publish(shard, node, 0);
	}
}

static Shard *
make_shard(const KlusterTopology *topology, const KlusterShard *from)
{
	Shard *shard = palloc0(sizeof(Shard));

	shard->id = from->id;
	shard->count = from->node_count;
	shard->nodes = palloc0(sizeof(Watched) * shard->count);
	shard->primary = &shard->nodes[from->primary - from->nodes];
	for (int i = 0; i < shard->count; i++)
	{
		const KlusterNode *node = &from->nodes[i];

		shard->nodes[i].id = node->id;
		shard->nodes[i].probe = (KlusterProbe){
			.host = pstrdup(node->host),
			.port = node->port,
			.user = pstrdup(topology->user),
			.password = pstrdup(topology->password),
			.queries = {node->primary ? "XA RECOVER" : EXECUTED, node->primary ? EXECUTED : NULL},
		};
	}
	return shard;
}

/* Begins anew, because another primary has another history, and tables may be on other shards. */
static void
follow_topology(void)
{
	const KlusterTopology *topology;
	ListCell *cell;

	foreach(cell, shards)
		leave_shard(lfirst(cell));
	MemoryContextReset(CurrentMemoryContext);
	shards = NIL;
	node_count = 0;
	version = kluster_topology_version();
	topology = kluster_topology();
	own_prefix = psprintf("%u-", topology->comp_id);
	for (int i = 0; i < topology->shard_count; i++)
		if (topology->shards[i].node_count > 1 && topology->shards[i].primary != NULL)
		{
			shards = lappend(shards, make_shard(topology, &topology->shards[i]));
			node_count += topology->shards[i].node_count;
		}
}

/* Returns when the next question is due; 0 if no shard is wanted. */
static int64
ask_due_nodes(void)
{
	int64 now = kluster_clock();
	int64 next = 0;
	ListCell *cell;

	foreach(cell, shards)
	{
		Shard *shard = lfirst(cell);
		bool was_wanted = shard->is_wanted;

		shard->is_wanted = kluster_is_freshness_wanted(shard->nodes[0].id, now);
		if (was_wanted && !shard->is_wanted)
			leave_shard(shard);
		for (Watched *node = shard->nodes; shard->is_wanted && node < shard->nodes + shard->count; node++)
		{
			if (node->probe.state == KLUSTER_PROBE_IDLE && node->due_at <= now)
				ask(shard, node);
			if (next == 0)
				next = now + PAUSE;
			if (node->probe.state == KLUSTER_PROBE_IDLE)
				next = Min(next, node->due_at);
		}
	}
	return next;
}

static void
await_answers(int64 until)
{
	struct pollfd *sockets = palloc(sizeof(struct pollfd) * node_count);
	int64 left = Max(until - kluster_clock(), 0);
	int count = 0;
	ListCell *cell;

	foreach(cell, shards)
	{
		const Shard *shard = lfirst(cell);

		for (int i = 0; shard->is_wanted && i < shard->count; i++)
			sockets[count++] = kluster_probe_wish(&shard->nodes[i].probe);
	}
	if (poll(sockets, count, (int) ((left + KLUSTER_MILLISECOND - 1) / KLUSTER_MILLISECOND)) >= 0)
	{
		count = 0;
		foreach(cell, shards)
		{
			Shard *shard = lfirst(cell);

			for (int i = 0; shard->is_wanted && i < shard->count; i++)
				follow_probe(shard, &shard->nodes[i], sockets[count++].revents);
		}
	}
	pfree(sockets);
}

static void
resign(int code, Datum argument)
{
	(void) kluster_set_watcher(false);
}

void
kluster_replica_watcher_main(Datum argument)
{
	pqsignal(SIGTERM, die);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	if (kluster_set_watcher(true))
		return;
	before_shmem_exit(resign, (Datum) 0);
	kluster_connect_worker(KLUSTER_HOME_DATABASE);
	MemoryContextSwitchTo(
		AllocSetContextCreate(TopMemoryContext, "kluster replicas", ALLOCSET_DEFAULT_SIZES));
	while (PostmasterIsAlive())
	{
		int64 next;

		CHECK_FOR_INTERRUPTS();
		kluster_free_old_topologies();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		if (version != kluster_topology_version())
			follow_topology();
		next = ask_due_nodes();
		if (next == 0)
			return;
		await_answers(next);
	}
}
