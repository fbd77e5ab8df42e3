/*
 * replaced_calls.c: the SQL functions for advisory locks and notifications (see replaced_calls.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "nodes/supportnodes.h"
#include "parser/parse_func.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "base/execute_privilege.h"
#include "cluster/advisory/advisory.h"
#include "cluster/calls/replaced_calls.h"
#include "cluster/notify/notify.h"

PG_FUNCTION_INFO_V1(kluster_cluster_support);
PG_FUNCTION_INFO_V1(kluster_advisory_call);
PG_FUNCTION_INFO_V1(kluster_notify_call);

bool (*kluster_repeats_statement)(void) = NULL;

/* What the name of a function says. */
typedef struct Call
{
	bool unlocks;
	bool waits;
	bool is_of_session;
	LOCKMODE mode;
} Call;

Oid
kluster_namesake(Oid function, const char *schema)
{
	Oid *types;
	int count;

	(void) get_func_signature(function, &types, &count);
	return LookupFuncName(list_make2(makeString(pstrdup(schema)), makeString(get_func_name(function))), count,
						  types, true);
}

Datum
kluster_cluster_support(PG_FUNCTION_ARGS)
{
	Node *request = (Node *) PG_GETARG_POINTER(0);
	FuncExpr *call;

	if (!IsA(request, SupportRequestSimplify))
		PG_RETURN_POINTER(NULL);
	call = copyObject(((SupportRequestSimplify *) request)->fcall);
	call->funcid = kluster_namesake(call->funcid, "kluster");
	PG_RETURN_POINTER(OidIsValid(call->funcid) ? call : NULL);
}

void
kluster_check_replaced_call(const FmgrInfo *function)
{
	kluster_require_execute(kluster_namesake(function->fn_oid, "pg_catalog"));
}

/* Also checks the privilege. */
static const Call *
call_of(FmgrInfo *function)
{
	char *name;
	Call *call;

	if (function->fn_extra != NULL)
		return function->fn_extra;
	name = get_func_name(function->fn_oid);
	kluster_check_replaced_call(function);
	call = MemoryContextAlloc(function->fn_mcxt, sizeof(Call));
	*call = (Call){.unlocks = strstr(name, "_unlock") != NULL,
				   .waits = strstr(name, "_try_") == NULL,
				   .is_of_session = strstr(name, "_xact_") == NULL,
				   .mode = strstr(name, "_shared") != NULL ? ShareLock : ExclusiveLock};
	function->fn_extra = call;
	return call;
}

/* The functions that return void ignore the result. */
Datum
kluster_advisory_call(PG_FUNCTION_ARGS)
{
	const Call *call = call_of(fcinfo->flinfo);
	KlusterAdvisoryLock lock = {.mode = call->mode};

	if (kluster_repeats_statement())
		PG_RETURN_BOOL(true);
	if (PG_NARGS() == 0)
	{
		LockReleaseSession(USER_LOCKMETHOD);
		kluster_follow_session_locks();
		PG_RETURN_VOID();
	}
	if (PG_NARGS() == 1)
		SET_LOCKTAG_ADVISORY(lock.tag, MyDatabaseId, (uint32) (PG_GETARG_INT64(0) >> 32),
							 (uint32) PG_GETARG_INT64(0), KLUSTER_ONE_KEY);
	else
		SET_LOCKTAG_ADVISORY(lock.tag, MyDatabaseId, PG_GETARG_INT32(0), PG_GETARG_INT32(1),
							 KLUSTER_TWO_KEYS);
	PG_RETURN_BOOL(call->unlocks ? kluster_advisory_unlock(&lock)
								 : kluster_advisory_lock(&lock, call->is_of_session, call->waits));
}

static void
notify(const char *channel, const char *payload)
{
	if (!kluster_repeats_statement())
		kluster_notify(channel, payload == NULL ? "" : payload);
}

Datum
kluster_notify_call(PG_FUNCTION_ARGS)
{
	(void) call_of(fcinfo->flinfo);
	notify(PG_ARGISNULL(0) ? "" : text_to_cstring(PG_GETARG_TEXT_PP(0)),
		   PG_ARGISNULL(1) ? NULL : text_to_cstring(PG_GETARG_TEXT_PP(1)));
	PG_RETURN_VOID();
}

bool
kluster_execute_notify(Node *statement)
{
	if (!IsA(statement, NotifyStmt))
		return false;
	notify(castNode(NotifyStmt, statement)->conditionname, castNode(NotifyStmt, statement)->payload);
	return true;
}

KlusterSessionChange
kluster_session_change(Node *statement)
{
	if (IsA(statement, ListenStmt))
		return KLUSTER_LISTENS;
	/* In a subtransaction it may be rolled back. */
	if (IsA(statement, UnlistenStmt))
		return castNode(UnlistenStmt, statement)->conditionname == NULL && !IsSubTransaction()
				   ? KLUSTER_UNLISTENS_ALL
				   : KLUSTER_UNLISTENS;
	if (IsA(statement, DiscardStmt) && castNode(DiscardStmt, statement)->target == DISCARD_ALL)
		return KLUSTER_DISCARDS_ALL;
	return KLUSTER_NO_CHANGE;
}

void
kluster_follow_session_change(KlusterSessionChange change)
{
	if (change == KLUSTER_DISCARDS_ALL)
		kluster_follow_session_locks();
	if (change != KLUSTER_NO_CHANGE)
		kluster_note_listening(change == KLUSTER_LISTENS,
							   change == KLUSTER_UNLISTENS_ALL || change == KLUSTER_DISCARDS_ALL);
}
