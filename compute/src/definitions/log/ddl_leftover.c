/*
 * ddl_leftover.c: completes or undoes the work that a dead transaction has left on the shards.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "definitions/log/ddl_leftover.h"
#include "definitions/log/ddl_right.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/log/ddl_undo.h"
#include "definitions/replay/concurrent_ddl.h"
#include "remote/statements/contention.h"

/* Between two looks for intents that are left behind. */
#define LOOK_MILLISECONDS 10000

/* An attempt may rebuild a table and keeps other DDL waiting, so its pause is doubled up to so many times. */
#define DOUBLINGS 8

/* Returns the shards where an undo has failed. Earlier steps there have to wait, because they depend on it. */
static List *
take_back_all(List *intents)
{
	List *failed = NIL;

	for (int i = list_length(intents) - 1; i >= 0; i--)
	{
		KlusterIntent *intent = list_nth(intents, i);

		if (intent->committed || list_member_oid(failed, intent->shard))
			continue;
		if (kluster_end_statement(intent) && kluster_take_back(intent))
			kluster_store_forget_intents(list_make1(intent));
		else
			failed = lappend_oid(failed, intent->shard);
	}
	return failed;
}

static List *
finish_all(List *intents)
{
	List *failed = NIL;
	ListCell *cell;

	foreach(cell, intents)
	{
		KlusterIntent *intent = lfirst(cell);

		/* If this process was frozen, another one has done the work, and the name may belong to a new table. */
		if (!intent->committed || !kluster_store_has_intent(intent->id))
			continue;
		if (kluster_finish(intent))
			kluster_store_forget_intents(list_make1(intent));
		else
			failed = lappend_oid(failed, intent->shard);
	}
	return failed;
}

/* Without the lock, the intents could be those of a running transaction of an earlier version. */
static void
attempt_reading(void *argument)
{
	List **intents = argument;

	if (kluster_right_is_lost())
	{
		kluster_right_take();
		kluster_store_lock_older();
	}
	*intents = kluster_store_intents(0);
	if (kluster_right_is_lost())
		kluster_fail_without_right();
}

List *
kluster_end_left_behind(void)
{
	List *intents;
	List *failed;

	kluster_insist(attempt_reading, &intents);
	failed = take_back_all(intents);
	return list_concat(failed, finish_all(intents));
}

void
kluster_require_nothing_left(uint32 shard)
{
	if (kluster_store_has_left_work(shard))
		kluster_fail_for_concurrent_ddl(psprintf(
			"Another transaction could not complete its DDL on shard %u. The next attempt completes that first.",
			shard));
}

void
kluster_end_any_left_behind(void)
{
	kluster_store_prepare();
	if (kluster_store_intents(0) == NIL || !kluster_store_lock_is_free())
		return;
	kluster_right_take();
	PG_TRY();
	{
		kluster_store_lock_older();
		/* The intents of a standby are those of DDL that runs in its primary cluster. */
		if (kluster_store_closure() == NULL)
			(void) kluster_end_left_behind();
	}
	PG_FINALLY();
	{
		kluster_right_give_back();
	}
	PG_END_TRY();
}

void
kluster_retry_left_behind(void)
{
	static TimestampTz looked = 0;
	static uint64 oldest = 0;
	static int attempts = 0;
	static int looks_to_skip = 0;
	uint64 former = oldest;
	List *intents;

	if (!TimestampDifferenceExceeds(looked, GetCurrentTimestamp(), LOOK_MILLISECONDS))
		return;
	looked = GetCurrentTimestamp();
	StartTransactionCommand();
	intents = kluster_store_intents(0);
	oldest = intents == NIL ? 0 : ((KlusterIntent *) linitial(intents))->id;
	/* A new one may belong to a session that drops a table after it has released its locks. */
	if (oldest != former)
		attempts = looks_to_skip = 0;
	else if (looks_to_skip > 0)
		looks_to_skip--;
	else if (oldest != 0 && kluster_store_lock_is_free())
	{
		/* All other DDL of the cluster waits while this waits for a lock on a shard. */
		(void) set_config_option("kluster.ddl_lock_timeout", "1s", PGC_USERSET, PGC_S_SESSION,
								 GUC_ACTION_LOCAL, true, ERROR, false);
		looks_to_skip = (1 << attempts) - 1;
		attempts = Min(attempts + 1, DOUBLINGS);
		kluster_end_any_left_behind();
		looked = GetCurrentTimestamp();
	}
	CommitTransactionCommand();
}

bool
kluster_end_work_of(uint64 token)
{
	volatile bool done = false;

	if (!kluster_store_lock_work_of(token))
		return false;
	PG_TRY();
	{
		List *intents = kluster_store_intents(token);

		done = take_back_all(intents) == NIL;
		(void) finish_all(intents);
	}
	PG_FINALLY();
	{
		kluster_store_unlock();
	}
	PG_END_TRY();
	return done;
}
