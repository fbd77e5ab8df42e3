/*
 * calls.c: counts the calls of functions that can use tables.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "utils/syscache.h"

#include "read/calls.h"

static KlusterCalls counted = {0};

/* Functions in C, such as those for sequences and UUIDs, are taken to use no tables, like IMMUTABLE ones. */
static char
volatility_of(Oid function)
{
	HeapTuple tuple =
		function < FirstNormalObjectId ? NULL : SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	char volatility = PROVOLATILE_IMMUTABLE;
	Form_pg_proc form;

	if (!HeapTupleIsValid(tuple))
		return volatility;
	form = (Form_pg_proc) GETSTRUCT(tuple);
	if (form->prolang != ClanguageId && form->prolang != INTERNALlanguageId)
		volatility = form->provolatile;
	ReleaseSysCache(tuple);
	return volatility;
}

bool
kluster_is_volatile_code(Oid function, void *context)
{
	return volatility_of(function) == PROVOLATILE_VOLATILE;
}

void
kluster_count_call(Oid function)
{
	char volatility = volatility_of(function);

	counted.volatiles += volatility == PROVOLATILE_VOLATILE;
	counted.stables += volatility == PROVOLATILE_STABLE;
}

KlusterCalls
kluster_calls_since(KlusterCalls before)
{
	Assert(before.volatiles <= counted.volatiles && before.stables <= counted.stables);
	return (KlusterCalls){counted.volatiles - before.volatiles, counted.stables - before.stables};
}
