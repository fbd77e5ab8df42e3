/*
 * rewrite_pace.c: keeps a rewrite from running ahead of the replicas.
 */
#include "postgres.h"

#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/quote.h"
#include "definitions/rewrite/rewrite_attempt.h"
#include "definitions/rewrite/rewrite_pace.h"
#include "remote/connection.h"
#include "remote/statements/progress.h"
#include "topology/topology.h"

#define CHECK_MILLISECONDS 1000

/* A replica that needs longer for the writes of one second is left alone for a while. */
#define WAIT_SECONDS 10
#define IGNORED_MILLISECONDS 120000

typedef struct Replica
{
	uint32 id;
	char *wanted; /* GTIDs of the primary at the last check; NULL: none */
	TimestampTz ignored_until;
} Replica;

struct KlusterPace
{
	MemoryContext context;
	TimestampTz next;
	List *replicas;
};

typedef struct Question
{
	uint32 shard;
	KlusterNode node;
	const char *wanted;
	char *executed;
	bool has_applied;
	const char *failure; /* NULL: none */
} Question;

KlusterPace *
kluster_begin_pace(void)
{
	KlusterPace *pace = palloc0(sizeof(KlusterPace));

	pace->context = CurrentMemoryContext;
	pace->next = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), CHECK_MILLISECONDS);
	return pace;
}

static Replica *
replica_of(KlusterPace *pace, uint32 id)
{
	MemoryContext caller;
	Replica *replica;
	ListCell *cell;

	foreach(cell, pace->replicas)
		if (((Replica *) lfirst(cell))->id == id)
			return lfirst(cell);
	caller = MemoryContextSwitchTo(pace->context);
	replica = palloc0(sizeof(Replica));
	replica->id = id;
	pace->replicas = lappend(pace->replicas, replica);
	MemoryContextSwitchTo(caller);
	return replica;
}

static void
ask_primary(void *argument)
{
	Question *question = argument;
	KlusterResult *result =
		kluster_query(kluster_ddl_connection(question->shard), "SELECT @@GLOBAL.gtid_executed");
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
		question->executed = pstrdup(values[0]);
	kluster_close(result);
}

static void
ask_replica(void *argument)
{
	Question *question = argument;
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT 1 FROM (SELECT WAIT_FOR_EXECUTED_GTID_SET(");
	kluster_append_literal(&sql, question->wanted, strlen(question->wanted));
	appendStringInfo(&sql, ", %d) AS is_late) AS answer WHERE is_late = 0", WAIT_SECONDS);
	question->has_applied =
		kluster_has_row(kluster_any_connection(question->node.host, question->node.port), sql.data);
}

/* Any failure of a server only means that there is nothing to wait for. */
static bool
succeeds(KlusterAttempt attempt, Question *question)
{
	ErrorData *error = kluster_try(attempt, question);

	if (error != NULL && error->sqlerrcode == ERRCODE_QUERY_CANCELED)
		ReThrowError(error);
	question->failure = error == NULL ? NULL : error->message;
	return error == NULL;
}

static List *
replicas_of(uint32 id)
{
	const KlusterShard *shard = kluster_find_shard(kluster_topology(), id);
	List *nodes = NIL;

	for (int i = 0; shard != NULL && i < shard->node_count; i++)
		if (!shard->nodes[i].primary)
			nodes = lappend(nodes, &shard->nodes[i]);
	return nodes;
}

static void
await_replica(KlusterPace *pace, const KlusterNode *node, const char *executed)
{
	Replica *replica = replica_of(pace, node->id);
	Question question = {.node = *node, .wanted = replica->wanted};

	if (replica->wanted != NULL && GetCurrentTimestamp() >= replica->ignored_until &&
		!(succeeds(ask_replica, &question) && question.has_applied))
	{
		ereport(NOTICE, (errmsg("the copy does not wait for the replica at %s:%u", node->host, node->port),
						 errdetail_internal("%s", question.failure != NULL ? question.failure
																		   : "It is too far behind.")));
		replica->ignored_until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), IGNORED_MILLISECONDS);
	}
	if (replica->wanted != NULL)
		pfree(replica->wanted);
	replica->wanted = MemoryContextStrdup(pace->context, executed);
	kluster_progress_beat();
}

void
kluster_keep_pace(KlusterPace *pace, const List *shards)
{
	const ListCell *cell;
	const ListCell *node;

	if (GetCurrentTimestamp() < pace->next)
		return;
	foreach(cell, shards)
	{
		Question question = {.shard = (uint32) lfirst_int(cell)};
		List *replicas = replicas_of(question.shard);

		if (replicas != NIL && succeeds(ask_primary, &question))
			foreach(node, replicas)
				await_replica(pace, lfirst(node), question.executed);
	}
	pace->next = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), CHECK_MILLISECONDS);
}
