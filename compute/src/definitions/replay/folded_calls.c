/*
 * folded_calls.c: users' functions in entries of the log (see folded_calls.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "parser/parse_coerce.h"
#include "utils/lsyscache.h"
#include "utils/resowner.h"

#include "base/caught.h"
#include "definitions/replay/folded_calls.h"
#include "definitions/roles/lent_rights.h"

static bool is_tolerant = false;
static bool avoids_nulls = false;

/* The function for which an expression is being prepared. */
static Oid coming = InvalidOid;

/* That of the function which is called next. */
static PGFunction handler = NULL;

void
kluster_tolerate_failing_calls(bool tolerates, bool is_last_resort)
{
	avoids_nulls = is_last_resort;
	is_tolerant = tolerates;
}

void
kluster_note_coming_call(Oid function)
{
	coming = function;
}

/* Results matter in the scripts of extensions, and for the indexes of materialized views, which are built in subtransactions. */
static bool
needs_guard(Oid function)
{
	return is_tolerant && !creating_extension && !IsSubTransaction() &&
		   !kluster_is_compiled_function(function);
}

/* PostgreSQL also asks before it inlines a function, which it must do as on the first compute node. */
bool
kluster_is_guarded(Oid function)
{
	bool is_called = function == coming;

	coming = InvalidOid;
	return is_called && needs_guard(function);
}

/* With NULL, a whole partition key would become a constant, which PostgreSQL refuses. */
static Datum
any_result(FunctionCallInfo fcinfo)
{
	Oid type = getBaseType(get_func_rettype(fcinfo->flinfo->fn_oid));
	char category = TypeCategory(type);
	Oid input;
	Oid parameter;

	if (!avoids_nulls || (category != TYPCATEGORY_NUMERIC && category != TYPCATEGORY_STRING))
		PG_RETURN_NULL();
	getTypeInputInfo(type, &input, &parameter);
	fcinfo->isnull = false;
	return OidInputFunctionCall(input, "1", parameter, -1);
}

static Datum
call_guarded(PG_FUNCTION_ARGS)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	uint32 held = InterruptHoldoffCount;
	volatile Datum result = 0;
	volatile bool has_failed = false;

	fcinfo->flinfo->fn_addr = handler;
	/* Only the check of a domain calls it, and may find other rows by now. */
	if (func_volatile(fcinfo->flinfo->fn_oid) != PROVOLATILE_IMMUTABLE)
		PG_RETURN_NULL();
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
		has_failed = true;
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	return has_failed ? any_result(fcinfo) : result;
}

void
kluster_guard_call(FmgrHookEventType event, FmgrInfo *function)
{
	if (event != FHET_START || function->fn_retset || !needs_guard(function->fn_oid))
		return;
	handler = function->fn_addr;
	function->fn_addr = call_guarded;
}
