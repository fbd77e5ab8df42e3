/*
 * blocking_pids.c: what replaces pg_blocking_pids() (cluster/calls/replaced_calls.h).
 *
 * A holder on this compute node has its pid, one on another node the number of its session, and all others 0.
 */
#include "postgres.h"

#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "utils/array.h"
#include "utils/fmgrprotos.h"
#include "utils/timestamp.h"

#include "activity/sessions/picture.h"
#include "base/compat.h"
#include "base/wait_note.h"
#include "cluster/calls/replaced_calls.h"
#include "cluster/locks/holders.h"
#include "topology/topology.h"

/* In ms. The rows of one query share a picture, but a loop in a function must see changes. */
#define FRESH_MILLISECONDS 200

PG_FUNCTION_INFO_V1(kluster_blocking_pids);

static struct
{
	MemoryContext context;
	KlusterParties *parties; /* NULL: none */
	KlusterScope scope;
	TimestampTz statement;
	TimestampTz taken_at;
} last;

static KlusterParties *
recent_picture(KlusterScope scope)
{
	MemoryContext caller;

	if (last.parties != NULL && last.statement == GetCurrentStatementStartTimestamp() &&
		(last.scope == scope || last.scope == KLUSTER_ALL_WAITS) &&
		!TimestampDifferenceExceeds(last.taken_at, GetCurrentTimestamp(), FRESH_MILLISECONDS))
		return last.parties;
	last.parties = NULL;
	if (last.context != NULL)
		MemoryContextDelete(last.context);
	last.context = NULL;
	/* After an error, it ends with that of the caller, and closes its connections. */
	caller = MemoryContextSwitchTo(
		AllocSetContextCreate(CurrentMemoryContext, "kluster blocking pids", ALLOCSET_DEFAULT_SIZES));
	last.parties = kluster_take_picture(scope);
	last.context = MemoryContextSwitchTo(caller);
	MemoryContextSetParent(last.context, TopMemoryContext);
	last.scope = scope;
	last.statement = GetCurrentStatementStartTimestamp();
	last.taken_at = GetCurrentTimestamp();
	return last.parties;
}

/* Does PostgreSQL's own answer lack something, or name a holder that stands for a session of another compute node? */
static bool
needs_picture(int pid)
{
	const PGPROC *process = pid == MyProcPid ? NULL : BackendPidGetProc(pid);
	KlusterWaitNote note;
	uint32 event;
	uint32 node;
	int session;
	ListCell *cell;

	if (process == NULL)
		return false;
	if (process->waitLock != NULL)
	{
		foreach(cell, kluster_local_blockers(pid))
			if (kluster_session_of_holder(lfirst_int(cell), &node, &session))
				return true;
		return false;
	}
	note = kluster_note_in_slot((int) (process - ProcGlobal->allProcs));
	event = *(const volatile uint32 *) &process->wait_event_info;
	/* Idle sessions wait for their clients, and idle background workers have no transaction. */
	return note.kind != KLUSTER_NO_WAIT ||
		   (note.mark != 0 && event != WAIT_EVENT_CLIENT_READ &&
			(GetBackgroundWorkerTypeByPid(pid) == NULL || event != PG_WAIT_EXTENSION));
}

Datum
kluster_blocking_pids(PG_FUNCTION_ARGS)
{
	int asked = PG_GETARG_INT32(0);
	bool is_pid = asked < KLUSTER_PID_LIMIT;
	ArrayBuildState *numbers = initArrayResult(INT4OID, CurrentMemoryContext, false);
	KlusterParties *parties;
	const KlusterPeer *peer;
	ListCell *cell;

	kluster_check_replaced_call(fcinfo->flinfo);
	/* The workers of the extension ask about this PostgreSQL, and must not wait for other servers. */
	if (MyBgworkerEntry != NULL || kluster_topology_if_set() == NULL || (is_pid && !needs_picture(asked)))
		return pg_blocking_pids(fcinfo);
	parties = recent_picture(is_pid ? KLUSTER_OWN_WAITS : KLUSTER_ALL_WAITS);
	peer = is_pid ? kluster_peer_with_id(parties->peers, kluster_topology()->comp_id)
				  : kluster_peer_of_session(parties->peers, asked);
	if (peer != NULL)
	{
		MemoryContext caller = MemoryContextSwitchTo(last.context);
		List *blockers = kluster_process_party(parties, peer->id, asked % KLUSTER_PID_LIMIT)->blockers;

		MemoryContextSwitchTo(caller);
		foreach(cell, blockers)
		{
			const KlusterParty *party = lfirst(cell);
			int number =
				party->peer != NULL && party->peer->is_own ? party->pid : kluster_party_number(party);

			(void) accumArrayResult(numbers, Int32GetDatum(number), false, INT4OID, caller);
		}
	}
	PG_RETURN_DATUM(makeArrayResult(numbers, CurrentMemoryContext));
}
