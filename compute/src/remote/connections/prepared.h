/*
 * prepared.h: reads of single rows by statements that the shard keeps prepared.
 *
 * For such a read, a shard needs a quarter of its time for parsing the text. So a statement that a session repeats is
 * prepared, and later only its number and the values are sent. It is always possible to send the text instead, and
 * this is done whenever anything is unusual. So this file handles no errors.
 */
#ifndef KLUSTER_PREPARED_H
#define KLUSTER_PREPARED_H

#include "remote/connections/kept.h"

#include "datatype/timestamp.h"

typedef struct KlusterLookup
{
	const char *sql; /* with a `?` for each value; returns at most one row, and locks nothing */
	int level;		 /* nesting level of the subtransaction that it belongs to */
	int count;
	int64 values[KLUSTER_LOOKUP_VALUES];
} KlusterLookup;

/* The columns of a row, in the form of kluster_fetch(). */
typedef struct KlusterRow
{
	char **values;
	unsigned long *lengths;
} KlusterRow;

/*
 * Reads the row into the current memory context. KLUSTER_LATER: nothing was done, the text must be sent instead. Then request
 * the connection again, because it may have been lost.
 */
extern KlusterFetch
kluster_look_up(KlusterConnection *connection, const KlusterLookup *lookup, KlusterRow *row);

/* Ends a prepared statement whose wait was interrupted. Closes the connection if it takes too long. */
extern void kluster_abandon_lookup(KlusterConnection *connection, TimestampTz until);

#endif
