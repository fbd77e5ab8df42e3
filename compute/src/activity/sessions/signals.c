/*
 * signals.c: kluster.cancel_session(), kluster.end_session(), and what replaces pg_cancel_backend() and pg_terminate_backend().
 */
#include "postgres.h"

#include <signal.h>

#include "catalog/pg_authid.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "utils/fmgroids.h"
#include "utils/fmgrprotos.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "activity/sessions/signals.h"
#include "base/compat.h"
#include "base/execute_privilege.h"
#include "cluster/calls/replaced_calls.h"
#include "cluster/locks/holders.h"

/* The subjects of questions. */
#define CANCEL "cancel"
#define END "end"
#define EXISTS "exists"

/* In µs. Many programs keep times only in milliseconds. */
#define START_PRECISION 1000

/* In ms, between two looks at a session that is ending. */
#define PAUSE_MILLISECONDS 50

PG_FUNCTION_INFO_V1(kluster_cancel_session);
PG_FUNCTION_INFO_V1(kluster_end_session);
PG_FUNCTION_INFO_V1(kluster_cancel_backend);
PG_FUNCTION_INFO_V1(kluster_terminate_backend);

/* An answer is one of these letters. */
typedef enum Outcome
{
	DONE = 'd',
	NO_SESSION = 'n',
	OTHER_START = 'o',
	IS_WORKER = 'w',
	OF_SUPERUSER = 's',
	OF_OTHER_ROLE = 'r'
} Outcome;

static const PgBackendStatus *
status_of(int pid)
{
	pgstat_clear_backend_activity_snapshot();
	for (int i = 1; i <= pgstat_fetch_stat_numbackends(); i++)
		if (kluster_backend_status(i)->st_procpid == pid)
			return kluster_backend_status(i);
	return NULL;
}

/* The rules for roles are those of pg_signal_backend() in PostgreSQL. */
static Outcome
signal_here(const KlusterQuestion *question)
{
	const PgBackendStatus *status = status_of(question->pid);
	const PGPROC *process = status == NULL ? NULL : BackendPidGetProc(question->pid);
	Oid role = get_role_oid(question->role, true);
	bool ends = strcmp(question->subject, END) == 0;

	if (process == NULL)
		return NO_SESSION;
	if (question->started != 0 && (question->started <= status->st_proc_start_timestamp - START_PRECISION ||
								   question->started >= status->st_proc_start_timestamp + START_PRECISION))
		return OTHER_START;
	if (status->st_backendType != B_BACKEND)
		return IS_WORKER;
	if ((!OidIsValid(process->roleId) || superuser_arg(process->roleId)) && !superuser_arg(role))
		return OF_SUPERUSER;
	if (!has_privs_of_role(role, process->roleId) && !has_privs_of_role(role, ROLE_PG_SIGNAL_BACKEND))
		return OF_OTHER_ROLE;
	if (!ends && strcmp(question->subject, CANCEL) != 0)
		return DONE;
	if (kill(-question->pid, ends ? SIGTERM : SIGINT) != 0)
		return NO_SESSION;
	ereport(LOG, (errmsg(ends ? "role \"%s\" ends the session of process %d"
							  : "role \"%s\" cancels the statement of process %d",
						 question->role, question->pid),
				  errhidestmt(true)));
	return DONE;
}

StringInfo
kluster_answer_signal(const KlusterQuestion *question)
{
	StringInfo answer = makeStringInfo();

	appendStringInfoChar(answer, (char) signal_here(question));
	return answer;
}

static Outcome
signal_there(int session, const KlusterQuestion *question)
{
	KlusterPeers *peers = kluster_peers(true);
	KlusterPeer *peer = kluster_peer_of_session(peers, session);

	if (peer == NULL)
		return NO_SESSION;
	if (peer->is_own)
		return signal_here(question);
	kluster_ask_peers(peers, list_make1(peer), question);
	if (peer->answer == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_CONNECTION_FAILURE),
				 errmsg("cannot reach session %d on compute node %s: %s", session, peer->name, peer->failure),
				 errhint("Look for the session in kluster.sessions, and try again. Or connect to its "
						 "compute node, where it is process %d.",
						 question->pid)));
	return (Outcome) peer->answer->data[peer->answer->cursor];
}

/* `session`: also a pid of this compute node. */
static Outcome
signal_anywhere(int session, const char *subject, TimestampTz started)
{
	MemoryContext own = AllocSetContextCreate(CurrentMemoryContext, "kluster signal", ALLOCSET_SMALL_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(own);
	KlusterQuestion question = {subject, session % KLUSTER_PID_LIMIT, started,
								GetUserNameFromId(GetUserId(), false)};
	Outcome outcome = question.pid <= 0				? NO_SESSION
					  : session < KLUSTER_PID_LIMIT ? signal_here(&question)
													: signal_there(session, &question);

	MemoryContextSwitchTo(caller);
	MemoryContextDelete(own);
	return outcome;
}

static bool
signal_session(int session, const char *subject, TimestampTz started)
{
	Outcome outcome = signal_anywhere(session, subject, started);

	if (outcome == NO_SESSION || outcome == OTHER_START)
		ereport(WARNING,
				(errmsg("the cluster has no session %d", session),
				 outcome == OTHER_START ? errdetail("The one with this number began at another time.") : 0));
	else if (outcome != DONE)
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg(strcmp(subject, END) == 0 ? "permission denied to end session %d"
												  : "permission denied to cancel the statement of session %d",
						session),
				 errdetail("%s", outcome == IS_WORKER ? "It is a background process."
								 : outcome == OF_SUPERUSER
									 ? "Only a superuser may do this to a superuser."
									 : "This needs the privileges of its role, or those of "
									   "pg_signal_backend.")));
	return outcome == DONE;
}

/* `original`: PostgreSQL's function, whose privilege an administrator may have revoked. */
static Datum
signal_by_arguments(FunctionCallInfo fcinfo, const char *subject, Oid original)
{
	kluster_require_execute(original);
	if (PG_ARGISNULL(0))
		PG_RETURN_NULL();
	if (PG_ARGISNULL(1))
		PG_RETURN_BOOL(signal_session(PG_GETARG_INT32(0), subject, 0));
	/* The time 0 would mean any. */
	PG_RETURN_BOOL(signal_session(PG_GETARG_INT32(0), subject, Max(PG_GETARG_TIMESTAMPTZ(1), 1)));
}

Datum
kluster_cancel_session(PG_FUNCTION_ARGS)
{
	return signal_by_arguments(fcinfo, CANCEL, F_PG_CANCEL_BACKEND);
}

Datum
kluster_end_session(PG_FUNCTION_ARGS)
{
	return signal_by_arguments(fcinfo, END, F_PG_TERMINATE_BACKEND);
}

/* pg_locks shows the process that holds locks here for a session of another compute node. */
static int
meant_session(int pid)
{
	uint32 node;
	int session;
	const KlusterPeer *peer = pid > 0 && kluster_session_of_holder(pid, &node, &session)
								  ? kluster_peer_with_id(kluster_peers(true), node)
								  : NULL;

	return peer == NULL ? pid : kluster_session_number(peer, session);
}

Datum
kluster_cancel_backend(PG_FUNCTION_ARGS)
{
	int session = meant_session(PG_GETARG_INT32(0));

	kluster_check_replaced_call(fcinfo->flinfo);
	if (session < KLUSTER_PID_LIMIT)
		return pg_cancel_backend(fcinfo);
	PG_RETURN_BOOL(signal_session(session, CANCEL, 0));
}

Datum
kluster_terminate_backend(PG_FUNCTION_ARGS)
{
	int session = meant_session(PG_GETARG_INT32(0));
	int64 milliseconds = PG_GETARG_INT64(1);
	TimestampTz begun = GetCurrentTimestamp();

	kluster_check_replaced_call(fcinfo->flinfo);
	if (session < KLUSTER_PID_LIMIT || milliseconds < 0)
		return pg_terminate_backend(fcinfo);
	if (!signal_session(session, END, 0))
		PG_RETURN_BOOL(false);
	while (milliseconds > 0 && signal_anywhere(session, EXISTS, 0) == DONE)
	{
		if (TimestampDifferenceMilliseconds(begun, GetCurrentTimestamp()) >= milliseconds)
		{
			ereport(WARNING,
					(errmsg("session %d did not end within " INT64_FORMAT " ms", session, milliseconds)));
			PG_RETURN_BOOL(false);
		}
		kluster_pause_inquiry(PAUSE_MILLISECONDS);
	}
	PG_RETURN_BOOL(true);
}
