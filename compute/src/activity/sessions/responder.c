/*
 * responder.c: the background worker that answers the questions of other compute nodes (peers.h).
 *
 * It also tells sessions without an answer from a shard whether they wait for a lock there, so that they can show this in
 * pg_stat_activity. It is started when it is needed (base/responder_call.h), also after an error.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "activity/sessions/report.h"
#include "activity/sessions/shard_locks.h"
#include "activity/sessions/signals.h"
#include "base/compat.h"
#include "base/responder_call.h"
#include "base/shared_memory.h"
#include "base/wait_note.h"
#include "base/worker.h"
#include "topology/topology.h"

/* In ms; it ends when nobody has called it for this time. */
#define IDLE_MILLISECONDS 15000

/* In ms; the pause between two looks at the shards for silent statements. */
#define LOOK_MILLISECONDS 1000

/* In ms; questions wait meanwhile. */
#define SHARD_MILLISECONDS 500

extern PGDLLEXPORT void kluster_responder_main(Datum argument);

static StringInfo
answer(const KlusterQuestion *question)
{
	if (question->pid != 0)
		return kluster_answer_signal(question);
	return kluster_write_report(kluster_own_report(strcmp(question->subject, KLUSTER_ASK_ACTIVITY) == 0));
}

static void
look_at_silent_statements(void)
{
	static TimestampTz looked_at = 0;
	TimestampTz now = GetCurrentTimestamp();
	List *slots = NIL;
	List *shards = NIL;
	List *locked;
	ListCell *cell;

	if (!TimestampDifferenceExceeds(looked_at, now, LOOK_MILLISECONDS))
		return;
	for (int slot = 0; slot < MaxBackends; slot++)
	{
		KlusterWaitNote note = kluster_note_in_slot(slot);

		if (TimestampDifferenceExceeds(note.silent_at, now, LOOK_MILLISECONDS))
			continue;
		slots = lappend_int(slots, slot);
		shards = list_append_unique_oid(shards, note.silent_shard);
	}
	if (slots == NIL)
		return;
	locked = kluster_locked_pids(shards, TimestampTzPlusMilliseconds(now, SHARD_MILLISECONDS));
	foreach(cell, slots)
		kluster_note_locked(lfirst_int(cell),
							list_member_int(locked, kluster_pid_of_slot(lfirst_int(cell))) ? now : 0);
	looked_at = GetCurrentTimestamp();
}

void
kluster_responder_main(Datum argument)
{
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	if (!kluster_become_responder())
		return;
	kluster_connect_worker(KLUSTER_HOME_DATABASE);
	SetConfigOption("lock_timeout", CppAsString2(KLUSTER_INQUIRY_MILLISECONDS), PGC_SUSET, PGC_S_OVERRIDE);
	do
	{
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
		kluster_free_old_topologies();
		/* Its end closes the connections. */
		StartTransactionCommand();
		while (kluster_is_responder_asked())
			kluster_answer_peers(answer);
		look_at_silent_statements();
		CommitTransactionCommand();
	} while (WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, IDLE_MILLISECONDS,
					   PG_WAIT_EXTENSION) &
			 WL_LATCH_SET);
}
