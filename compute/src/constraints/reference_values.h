/*
 * reference_values.h: many values that referenced rows have lost, for one action or one search of the rows that refer to them.
 */
#ifndef KLUSTER_REFERENCE_VALUES_H
#define KLUSTER_REFERENCE_VALUES_H

#include "postgres.h"

#include "constraints/reference.h"

/* MySQL scans a small table for a list of values, and then waits for the locks of other rows. So few values go one by one. */
#define KLUSTER_FEWEST_VALUES 100
#define KLUSTER_MOST_VALUES 1000

typedef struct KlusterLostValues
{
	KlusterReference together; /* its queries take an array */
	Oid type;
	int16 length;
	bool by_value;
	char alignment;
	MemoryContext context;
	int count;
	Datum values[KLUSTER_MOST_VALUES];
} KlusterLostValues;

/* NULL unless the key has one column, which the shards compare. */
extern KlusterLostValues *kluster_begin_lost_values(const KlusterReference *reference);

extern void kluster_add_lost_value(KlusterLostValues *lost, const KlusterKeyRow *row);

/* The deletion of all values, for `together`. Valid until the next function. */
extern KlusterKeyChange kluster_all_lost_values(const KlusterLostValues *lost);

extern void kluster_forget_lost_values(KlusterLostValues *lost);

#endif
