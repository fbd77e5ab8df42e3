/* reference_later.c: keeps the values of deferred foreign keys for the commit. */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/datum.h"
#include "utils/memutils.h"

#include "constraints/deferred_key.h"
#include "constraints/reference_check.h"
#include "constraints/reference_known.h"
#include "constraints/reference_later.h"
#include "constraints/reference_log.h"
#include "constraints/reference_probe.h"
#include "table/foreign_key.h"

/* In bytes. Most statements have one value. */
#define FIRST_ROOM 32

struct KlusterLaterValues
{
	KlusterKeyCheck check; /* first, so that it is found from there */
	Oid constraint;		   /* of the KlusterReference */
	bool at_referenced;
	int count;
	StringInfoData rows;
};

static KlusterKeyRow
next_row(const KlusterReference *reference, char **at)
{
	KlusterKeyRow row = {{0}};

	CHECK_FOR_INTERRUPTS();
	for (int i = 0; i < reference->key->count; i++)
		row.values[i] = datumRestore(at, &row.nulls[i]);
	return row;
}

/* The entry for a referenced partition ends when that is detached. */
static KlusterReference *
reference_of(const KlusterLaterValues *later)
{
	return kluster_reference(kluster_is_foreign_key(later->constraint) ? later->constraint
																	   : later->check.constraint,
							 later->at_referenced);
}

static int
probe_together(const List *checks)
{
	KlusterProbe *probe;
	int taken = 0;

	/* Only a query lets them send their changes first. */
	if (kluster_has_logging_statements())
		return list_length(checks);
	kluster_begin_reference_queries();
	probe = kluster_begin_probe();
	for (int values = 0; taken < list_length(checks) && values < KLUSTER_MOST_VALUES; taken++)
	{
		const KlusterLaterValues *later = list_nth(checks, taken);
		const KlusterReference *reference = reference_of(later);
		char *at = later->rows.data;

		for (int i = 0; i < later->count; i++, values++)
		{
			KlusterKeyRow row = next_row(reference, &at);

			(void) kluster_add_to_probe(probe, reference, &row);
		}
	}
	kluster_run_probe(probe);
	kluster_end_reference_queries();
	return taken;
}

static bool
check_values(const KlusterLaterValues *later, bool raises)
{
	KlusterReference *reference;
	char *at = later->rows.data;
	bool is_violated = false;

	kluster_begin_reference_queries();
	reference = reference_of(later);
	/* Without a probe before it, the question would double the requests. */
	reference->may_be_withdrawn = kluster_is_compared_by_shard(reference->key);
	for (int i = 0; i < later->count && !is_violated; i++)
	{
		KlusterKeyRow row = next_row(reference, &at);

		if (raises)
			kluster_check_reference(reference, &row);
		else
			is_violated = kluster_violates_reference(reference, &row);
	}
	kluster_end_reference_queries();
	return is_violated;
}

static void
run(const KlusterKeyCheck *check)
{
	(void) check_values((const KlusterLaterValues *) check, true);
}

static bool
finds(const KlusterKeyCheck *check)
{
	return check_values((const KlusterLaterValues *) check, false);
}

KlusterLaterValues *
kluster_put_value_off(KlusterLaterValues *later, const KlusterReference *reference, const KlusterKeyRow *row,
					  const EState *estate)
{
	MemoryContext caller;

	if (kluster_is_known_value(reference, row))
		return later;
	caller = MemoryContextSwitchTo(TopTransactionContext);
	if (later == NULL || later->count == KLUSTER_MOST_VALUES)
	{
		later = palloc0(sizeof(KlusterLaterValues));
		later->check = (KlusterKeyCheck){.constraint = reference->key->constraint,
										 .changed = reference->changed,
										 .run = run,
										 .finds = finds,
										 .prepare = probe_together};
		later->constraint = reference->constraint;
		later->at_referenced = reference->at_referenced;
		later->rows = (StringInfoData){.data = palloc0(FIRST_ROOM), .maxlen = FIRST_ROOM};
		kluster_put_off(&later->check, estate);
	}
	kluster_pack_key_row(&later->rows, reference, row);
	later->count++;
	MemoryContextSwitchTo(caller);
	return later;
}
