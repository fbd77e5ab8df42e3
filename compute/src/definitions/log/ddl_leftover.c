/*
 * ddl_leftover.c: completes or undoes the work that a dead transaction has left on the shards.
 */
#include "postgres.h"

#include "definitions/log/ddl_leftover.h"
#include "definitions/log/ddl_right.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_undo.h"
#include "remote/statements/contention.h"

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
			kluster_store_forget_intent(intent->id);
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

		if (!intent->committed)
			continue;
		if (kluster_finish(intent))
			kluster_store_forget_intent(intent->id);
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
kluster_end_any_left_behind(void)
{
	kluster_store_prepare();
	if (kluster_store_intents(0) == NIL || !kluster_store_lock_is_free())
		return;
	kluster_right_take();
	PG_TRY();
	{
		kluster_store_lock_older();
		(void) kluster_end_left_behind();
	}
	PG_FINALLY();
	{
		kluster_right_give_back();
	}
	PG_END_TRY();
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
