/*
 * reference_values.h: many values that referenced rows have lost, for one action or one search of the rows that refer to them.
 */
#ifndef KLUSTER_REFERENCE_VALUES_H
#define KLUSTER_REFERENCE_VALUES_H

#include "postgres.h"

#include "constraints/reference_probe.h"

typedef struct KlusterLostValues
{
	const KlusterReference *reference;
	KlusterReference together; /* its queries take an array for one column */
	Bitmapset *listable;	   /* the positions of the columns that can be this one */
	MemoryContext context;
	List *rows; /* an array of Datums for each ... */
	int width;	/* ... with the values, and for an action ON UPDATE their replacements, none of them NULL */
} KlusterLostValues;

/* NULL unless the shards compare the columns. */
extern KlusterLostValues *kluster_begin_lost_values(const KlusterReference *reference);

extern void
kluster_add_lost_value(KlusterLostValues *lost, const KlusterKeyChange *change, bool with_replacement);

/* Takes the next values that differ in only one column, as one change for `together`. Valid until the next function. */
extern KlusterKeyChange kluster_take_lost_values(KlusterLostValues *lost);

extern void kluster_forget_lost_values(KlusterLostValues *lost);

#endif
