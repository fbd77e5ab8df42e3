/*
 * folded_calls.c: users' functions in entries of the log (see folded_calls.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/resowner.h"
#include "utils/syscache.h"

#include "base/caught.h"
#include "definitions/replay/folded_calls.h"
#include "definitions/roles/lent_rights.h"

static bool is_tolerant = false;

/* That of the function which is called next. */
static PGFunction handler = NULL;

void
kluster_tolerate_failing_calls(bool tolerates)
{
	is_tolerant = tolerates;
}

/* Results matter in the scripts of extensions, and for the indexes of materialized views, which are built in subtransactions. */
bool
kluster_is_guarded(Oid function)
{
	if (!is_tolerant || creating_extension || IsSubTransaction() || kluster_is_compiled_function(function))
		return false;
	/* A function in SQL counts as immutable if it can be inlined, and its body is. */
	return func_volatile(function) == PROVOLATILE_IMMUTABLE ||
		   GetSysCacheOid1(PROCOID, Anum_pg_proc_prolang, ObjectIdGetDatum(function)) != SQLlanguageId;
}

static Datum
call_guarded(PG_FUNCTION_ARGS)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	uint32 held = InterruptHoldoffCount;
	volatile Datum result = 0;

	fcinfo->flinfo->fn_addr = handler;
	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		result = FunctionCallInvoke(fcinfo);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		kluster_dismiss_error(held);
		RollbackAndReleaseCurrentSubTransaction();
		fcinfo->flinfo->fn_extra = NULL;
		fcinfo->isnull = true;
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	return result;
}

void
kluster_guard_call(FmgrHookEventType event, FmgrInfo *function)
{
	if (event != FHET_START || function->fn_retset || !kluster_is_guarded(function->fn_oid))
		return;
	handler = function->fn_addr;
	function->fn_addr = call_guarded;
}
