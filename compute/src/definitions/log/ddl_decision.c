/*
 * ddl_decision.c: what a statement has decided from the rows on the shards, as a part of its entry in the log.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "nodes/value.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_store.h"

static MemoryContext context = NULL;

/* Of String. */
static List *decisions = NIL;

void
kluster_forget_decisions(void)
{
	if (context == NULL)
		context = AllocSetContextCreate(TopMemoryContext, "kluster decisions", ALLOCSET_SMALL_SIZES);
	MemoryContextReset(context);
	decisions = NIL;
}

bool
kluster_may_decide(void)
{
	return !kluster_replaying() && !kluster_store_has_earlier_nodes();
}

void
kluster_decide(const char *decision)
{
	MemoryContext caller = MemoryContextSwitchTo(context);

	decisions = list_append_unique(decisions, makeString(pstrdup(decision)));
	MemoryContextSwitchTo(caller);
}

bool
kluster_is_decided(const char *decision)
{
	return list_member(decisions, makeString(pstrdup(decision)));
}

/* In hexadecimal, because decisions contain names. */
const char *
kluster_with_decisions(const char *settings)
{
	ListCell *cell;

	foreach(cell, decisions)
	{
		const char *decision = strVal(lfirst(cell));
		char *digits = palloc0(2 * strlen(decision) + 1);

		hex_encode(decision, strlen(decision), digits);
		settings = psprintf(KLUSTER_DECIDED "=%s;%s", digits, settings);
	}
	return settings;
}

void
kluster_read_decision(const char *value)
{
	char *decision = palloc0(strlen(value) / 2 + 1);

	hex_decode(value, strlen(value), decision);
	kluster_decide(decision);
}
