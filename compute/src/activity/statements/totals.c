/*
 * totals.c: kluster.statement_totals(). Each process counts in its own slot, and the next process there goes on.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "utils/array.h"

#include "activity/statements/totals.h"
#include "base/shared_memory.h"

/* In µs; each belongs to the bucket below it. */
static const uint64 bounds[] = {100,	 250,	  500,	   1000,	 2500,	   5000,
								10000,	 25000,	  50000,   100000,	 250000,   500000,
								1000000, 2500000, 5000000, 10000000, 30000000, 60000000};

#define BUCKETS (lengthof(bounds) + 1)

typedef struct Totals
{
	uint64 errors;
	uint64 time;
	uint64 buckets[BUCKETS];
} Totals;

static Totals *slots = NULL;

void
kluster_totals_init(void)
{
	kluster_share_slots("kluster statement totals", sizeof(Totals), (void **) &slots);
}

void
kluster_add_to_totals(const KlusterSums *call)
{
	Totals *own = &slots[kluster_own_slot()];
	int bucket = 0;

	while (bucket < lengthof(bounds) && call->time > bounds[bucket])
		bucket++;
	own->buckets[bucket]++;
	own->errors += call->errors;
	own->time += call->time;
}

static Datum
array_of(Datum *elements, int count, Oid type)
{
	return PointerGetDatum(
		construct_array(elements, count, type, sizeof(int64), FLOAT8PASSBYVAL, TYPALIGN_DOUBLE));
}

PG_FUNCTION_INFO_V1(kluster_statement_totals);

Datum
kluster_statement_totals(PG_FUNCTION_ARGS)
{
	ReturnSetInfo *result = (ReturnSetInfo *) fcinfo->resultinfo;
	Totals sum = {0};
	uint64 calls = 0;
	Datum limits[BUCKETS];
	Datum counts[BUCKETS];

	for (int slot = 0; slot < MaxBackends; slot++)
	{
		sum.errors += slots[slot].errors;
		sum.time += slots[slot].time;
		for (int i = 0; i < BUCKETS; i++)
			sum.buckets[i] += slots[slot].buckets[i];
	}
	for (int i = 0; i < BUCKETS; i++)
	{
		calls += sum.buckets[i];
		counts[i] = Int64GetDatum(sum.buckets[i]);
	}
	for (int i = 0; i < lengthof(bounds); i++)
		limits[i] = Float8GetDatum(bounds[i] / 1000.0);
	InitMaterializedSRF(fcinfo, 0);
	tuplestore_putvalues(result->setResult, result->setDesc,
						 (Datum[]){Int64GetDatum(calls), Int64GetDatum(sum.errors),
								   Float8GetDatum(sum.time / 1000.0),
								   array_of(limits, lengthof(bounds), FLOAT8OID),
								   array_of(counts, BUCKETS, INT8OID)},
						 (bool[5]){false});
	return (Datum) 0;
}
