/*
 * resumption.h: continues a result on the primary after its replica has failed.
 *
 * The statement is sent again, and as many rows are left out as were returned before. If these are the same rows, in any order,
 * the reader has got exactly the primary's result.
 */
#ifndef KLUSTER_RESUMPTION_H
#define KLUSTER_RESUMPTION_H

#include "postgres.h"

/* Some rows, by the sum of their hashes. */
typedef struct KlusterRowSum
{
	uint64 count;
	uint64 hashes;
} KlusterRowSum;

/* All zero at first. */
typedef struct KlusterResumption
{
	KlusterRowSum returned;
	KlusterRowSum read; /* since the statement was last sent; reset it then */
} KlusterResumption;

/* Call it for each row. Returns false for one that must be left out. Raises an error if those differ from the returned ones. */
extern bool
kluster_is_new_row(KlusterResumption *resumption, int columns, char **values, const unsigned long *lengths);

/* Call it after the last row. Raises the same error if there were too few. */
extern void kluster_end_resumption(const KlusterResumption *resumption);

#endif
