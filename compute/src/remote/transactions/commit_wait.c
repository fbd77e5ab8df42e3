/*
 * commit_wait.c: waits for commits that have reached only some of their shards.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "nodes/value.h"
#include "utils/timestamp.h"

#include "base/wait_note.h"
#include "remote/connection.h"
#include "remote/connections/state.h"
#include "remote/statements/global_transaction.h"
#include "remote/transactions/commit_wait.h"
#include "remote/transactions/term.h"

/* In µs. */
#define FIRST_PAUSE 500L
#define LONGEST_PAUSE 50000L

/* The manager finishes the transaction of a lost compute node in this time. */
#define MOST_MILLISECONDS 60000

/* The column of XA RECOVER with the name of a branch. */
#define NAME_COLUMN 3

/* The names, as Strings. `among`: NIL for all. */
static List *
prepared_on(KlusterConnection *connection, const List *among)
{
	KlusterResult *result = kluster_query(connection, "XA RECOVER");
	KlusterGlobalTransaction transaction;
	List *prepared = NIL;
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		String *name = makeString(pstrdup(values[NAME_COLUMN]));

		if (kluster_parse_transaction(strVal(name), &transaction) &&
			(among == NIL || list_member(among, name)))
			prepared = lappend(prepared, name);
	}
	kluster_close(result);
	return prepared;
}

static KlusterConnection *
reading_connection(uint32 shard)
{
	return kluster_connection(shard, KLUSTER_READ);
}

static void
await_prepared(uint32 shard, KlusterConnection *(*connect)(uint32 shard))
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), MOST_MILLISECONDS);
	long pause = FIRST_PAUSE;

	for (List *prepared = prepared_on(connect(shard), NIL); prepared != NIL;
		 prepared = prepared_on(connect(shard), prepared))
	{
		if (GetCurrentTimestamp() >= until)
			ereport(ERROR,
					(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
					 errmsg("transaction %s stays prepared on shard %u", strVal(linitial(prepared)), shard),
					 errhint(
						 "The manager finishes it. Check that a manager runs, and repeat the transaction.")));
		kluster_note_wait(KLUSTER_FOR_PREPARED, shard, strVal(linitial(prepared)));
		pg_usleep(pause);
		pause = Min(pause * 2, LONGEST_PAUSE);
		CHECK_FOR_INTERRUPTS();
	}
	kluster_end_wait();
}

void
kluster_await_prepared(uint32 shard)
{
	await_prepared(shard, reading_connection);
	kluster_rely_on(reading_connection(shard));
}

void
kluster_await_prepared_for_ddl(uint32 shard)
{
	await_prepared(shard, kluster_ddl_connection);
}

void
kluster_await_recovered(uint32 shard)
{
	KlusterConnection *connection = kluster_connection(shard, KLUSTER_READ);

	if (connection->settled_session == kluster_connection_number(connection))
		return;
	await_prepared(shard, reading_connection);
	connection->settled_session = kluster_connection_number(connection);
}
