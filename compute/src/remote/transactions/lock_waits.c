/*
 * lock_waits.c: asks the shards which transactions wait for row locks.
 *
 * The account of compute nodes can read three tables of performance_schema for this (src/base/engines/mysql/accounts/compute-grants.ts).
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/proc.h"
#include "utils/hsearch.h"
#include "utils/timeout.h"

#include "base/caught.h"
#include "remote/connections/state.h"
#include "remote/transactions/lock_waits.h"
#include "remote/transactions/wait_graph.h"
#include "topology/topology.h"

/* In ms, for one question to one shard. */
#define ANSWER_MILLISECONDS 2000

/* The shard must give up too, because it does not notice that the connection is closed. */
#define SELECT_IN_TIME "SELECT /*+ MAX_EXECUTION_TIME(" CppAsString2(ANSWER_MILLISECONDS) ") */ DISTINCT "

#define WAITS      \
	SELECT_IN_TIME \
	"REQUESTING_ENGINE_TRANSACTION_ID, BLOCKING_ENGINE_TRANSACTION_ID FROM performance_schema.data_lock_waits"

/*
 * The names of InnoDB's transactions. The thread of a row lock is the one that has created the lock, which may belong to
 * another transaction. But every transaction takes its table locks itself.
 */
#define NAMES                                                                                               \
	SELECT_IN_TIME                                                                                          \
	"l.ENGINE_TRANSACTION_ID, CONCAT_WS('', t.XID_BQUAL, t.XID_GTRID) FROM performance_schema.data_locks l" \
	" STRAIGHT_JOIN performance_schema.events_transactions_current t ON t.THREAD_ID = l.THREAD_ID"          \
	" WHERE l.LOCK_TYPE = 'TABLE' AND t.STATE = 'ACTIVE' AND t.XID_GTRID IS NOT NULL"

#define WAITING_BRANCHES                                                      \
	SELECT_IN_TIME "1, 1 FROM performance_schema.events_transactions_current" \
				   " WHERE STATE = 'ACTIVE' AND XID_BQUAL = '" KLUSTER_WAITING_BRANCH "'"

/* A row of one of these statements. */
typedef struct Pair
{
	char first[KLUSTER_XID_ROOM]; /* key in a table of names */
	char second[KLUSTER_XID_ROOM];
} Pair;

typedef struct ShardWaits
{
	uint32 shard;
	List *waits;
} ShardWaits;

typedef struct Question
{
	uint32 shard;
	const char *sql;
	List *pairs;
} Question;

static void
read_pairs(void *argument)
{
	Question *question = argument;
	KlusterResult *result = kluster_query(kluster_ddl_connection(question->shard), question->sql);
	List *pairs = NIL;
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		Pair *pair = palloc(sizeof(Pair));

		strlcpy(pair->first, values[0] == NULL ? "" : values[0], sizeof(pair->first));
		strlcpy(pair->second, values[1] == NULL ? "" : values[1], sizeof(pair->second));
		pairs = lappend(pairs, pair);
	}
	kluster_close(result);
	question->pairs = pairs;
}

/* The search is repeated several times a second, so the same error is logged only once. */
static void
log_failure(const char *whom, const ErrorData *failure)
{
	static char last[256] = "";

	if (strncmp(last, failure->message, sizeof(last) - 1) != 0)
		ereport(LOG, (errmsg("deadlocks with %s cannot be found: %s", whom, failure->message)));
	strlcpy(last, failure->message, sizeof(last));
}

/* The transaction releases what an error has left. */
void
kluster_ask_in_time(const char *whom, void (*question)(void *argument), void *argument)
{
	MemoryContext caller = CurrentMemoryContext;
	uint32 held = InterruptHoldoffCount;

	StartTransactionCommand();
	MemoryContextSwitchTo(caller);
	PG_TRY();
	{
		enable_timeout_after(STATEMENT_TIMEOUT, ANSWER_MILLISECONDS);
		question(argument);
		disable_timeout(STATEMENT_TIMEOUT, false);
	}
	PG_CATCH();
	{
		ErrorData *failure;

		disable_timeout(STATEMENT_TIMEOUT, false);
		MemoryContextSwitchTo(caller);
		failure = CopyErrorData();
		kluster_dismiss_error(held);
		log_failure(whom, failure);
	}
	PG_END_TRY();
	QueryCancelPending = false;
	AbortCurrentTransaction();
	MemoryContextSwitchTo(caller);
}

/* NIL after an error. */
static List *
ask(uint32 shard, const char *sql)
{
	Question question = {shard, sql, NIL};

	kluster_ask_in_time(psprintf("shard %u", shard), read_pairs, &question);
	return question.pairs;
}

static HTAB *
names_on(uint32 shard)
{
	HASHCTL control = {.keysize = KLUSTER_XID_ROOM, .entrysize = sizeof(Pair), .hcxt = CurrentMemoryContext};
	HTAB *names = hash_create("kluster names", 64, &control, HASH_ELEM | HASH_STRINGS | HASH_CONTEXT);
	ListCell *cell;

	foreach(cell, ask(shard, NAMES))
	{
		Pair *pair = lfirst(cell);

		*(Pair *) hash_search(names, pair->first, HASH_ENTER, NULL) = *pair;
	}
	return names;
}

/* Clients that use the shard directly can be part of a cycle too. Their transactions are named after InnoDB's number. */
static const char *
name_of(HTAB *names, uint32 shard, const char *number)
{
	Pair *named = hash_search(names, number, HASH_FIND, NULL);

	return named != NULL ? named->second : psprintf("%u:%s", shard, number);
}

static bool
is_waiting_branch(const char *name)
{
	return name[0] == KLUSTER_WAITING_BRANCH[0] && isdigit((unsigned char) name[1]);
}

static void
add_waits(KlusterWaitGraph *graph, const ShardWaits *found)
{
	HTAB *names = names_on(found->shard);
	ListCell *cell;

	foreach(cell, found->waits)
	{
		Pair *wait = lfirst(cell);
		const char *waiter = name_of(names, found->shard, wait->first);
		const char *holder = name_of(names, found->shard, wait->second);

		/* A waiting branch soon lets others pass, and it also waits for its own transaction. */
		if (!is_waiting_branch(waiter) && !is_waiting_branch(holder))
			kluster_add_wait(graph, found->shard, waiter, holder);
		else if (!is_waiting_branch(holder) && strcmp(waiter + 1, holder) != 0)
			kluster_add_wait_aside(graph, found->shard, waiter + 1, holder);
	}
}

/* A copy, because the topology can change during the questions. */
static List *
shard_ids(void)
{
	const KlusterTopology *topology = kluster_topology();
	List *ids = NIL;

	for (int i = 0; i < topology->shard_count; i++)
		ids = lappend_int(ids, (int) topology->shards[i].id);
	return ids;
}

void
kluster_read_lock_waits(KlusterWaitGraph *graph, bool has_others)
{
	List *waiting = NIL;
	ListCell *cell;

	foreach(cell, shard_ids())
	{
		ShardWaits *found = palloc(sizeof(ShardWaits));

		found->shard = (uint32) lfirst_int(cell);
		found->waits = ask(found->shard, WAITS);
		if (found->waits != NIL)
			waiting = lappend(waiting, found);
	}
	/* For the names a shard reads all its locks, so they are read only if a cycle is possible. */
	if (list_length(waiting) == 1 && !has_others &&
		ask(((ShardWaits *) linitial(waiting))->shard, WAITING_BRANCHES) == NIL)
		return;
	foreach(cell, waiting)
		add_waits(graph, lfirst(cell));
}
