/*
 * direct_calls.c: replaces the calls that no planner sees (see direct_calls.h).
 */
#include "postgres.h"

#include <sys/mman.h>
#include <unistd.h>

#include "catalog/pg_proc.h"
#include "utils/builtins.h"
#include "utils/fmgrtab.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "cluster/calls/direct_calls.h"
#include "cluster/calls/replaced_calls.h"

/* How their names in C begin. */
static const char *const beginnings[] = {"be_lo",
										 "pg_advisory_",
										 "pg_try_advisory_",
										 "pg_notify",
										 "nextval",
										 "currval",
										 "lastval",
										 "setval",
										 "pg_sequence_last_value",
										 "pg_export_snapshot",
										 "pg_relation_size",
										 "pg_table_size",
										 "pg_indexes_size",
										 "pg_total_relation_size"};

/* By their places in the table. */
static PGFunction *originals = NULL;
static List *unchanged = NIL;

/* A function in LANGUAGE internal can have another OID. Then its source names the original. */
static Oid
original_of(Oid function)
{
	HeapTuple row = SearchSysCacheCopy1(PROCOID, ObjectIdGetDatum(function));
	bool is_null;

	if (!HeapTupleIsValid(row))
		elog(ERROR, "cache lookup failed for function %u", function);
	return fmgr_internal_function(
		TextDatumGetCString(SysCacheGetAttr(PROCOID, row, Anum_pg_proc_prosrc, &is_null)));
}

static Datum
redirected(PG_FUNCTION_ARGS)
{
	Oid called = fcinfo->flinfo->fn_oid;
	Oid original = called <= fmgr_last_builtin_oid ? called : original_of(called);
	Oid namesake = kluster_namesake(original, "kluster");
	LOCAL_FCINFO(call, 3);
	FmgrInfo replacement;
	Datum result;

	if (!OidIsValid(namesake))
		return originals[fmgr_builtin_oid_index[original]](fcinfo);
	KLUSTER_ASSERT(PG_NARGS() <= 3);
	fmgr_info(namesake, &replacement);
	memcpy(call, fcinfo, SizeForFunctionCallInfo(PG_NARGS()));
	call->flinfo = &replacement;
	result = FunctionCallInvoke(call);
	fcinfo->isnull = call->isnull;
	return result;
}

static void
redirect(int place)
{
	PGFunction volatile *address = (PGFunction volatile *) &fmgr_builtins[place].func;
	long size = sysconf(_SC_PAGESIZE);
	void *page = (void *) TYPEALIGN_DOWN(size, address);

	if (mprotect(page, size, PROT_READ | PROT_WRITE) != 0)
	{
		unchanged = lappend_oid(unchanged, fmgr_builtins[place].foid);
		return;
	}
	originals[place] = *address;
	*address = redirected;

	/* A page with other data may have been writable before. */
	if ((char *) page >= (char *) fmgr_builtins &&
		(char *) page + size <= (char *) &fmgr_builtins[fmgr_nbuiltins])
		(void) mprotect(page, size, PROT_READ);
}

void
kluster_redirect_direct_calls(void)
{
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

	originals = palloc0(sizeof(PGFunction) * fmgr_nbuiltins);
	for (int place = 0; place < fmgr_nbuiltins; place++)
		for (int i = 0; i < lengthof(beginnings); i++)
			if (strncmp(fmgr_builtins[place].funcName, beginnings[i], strlen(beginnings[i])) == 0)
				redirect(place);
	MemoryContextSwitchTo(caller);
}

void
kluster_check_direct_call(Oid function)
{
	if (list_member_oid(unchanged, function) && OidIsValid(kluster_namesake(function, "kluster")))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("on this system, %s() can only be called in SQL", get_func_name(function))));
}
