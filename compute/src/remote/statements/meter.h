/*
 * meter.h: counts the statements of a scan or of a table's changes, and the rows that the shards read for them.
 *
 * MySQL counts rows for a session. So its counters are fetched whenever a connection begins to work for another meter.
 */
#ifndef KLUSTER_METER_H
#define KLUSTER_METER_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "lib/ilist.h"

#include "remote/connection.h"

typedef struct KlusterMeter
{
	Oid relation; /* whose changes it counts; InvalidOid: it counts what is charged to it */
	uint64 round_trips;
	uint64 rows_read; /* also entries of indexes, and rows of MySQL's temporary tables */
	uint32 replica;	  /* the last one that has served it; 0: none */
	bool lacks_rows;  /* a session has ended before it could tell them */

	dlist_node link;
	MemoryContextCallback forget;
} KlusterMeter;

/* It counts as long as the current memory context exists. The first one for a table also gets all statements of nobody. */
extern KlusterMeter *kluster_make_meter(Oid relation);

/* NULL if the changes of the table are not counted. */
extern KlusterMeter *kluster_meter_of(Oid relation);

/* The next statement of the connection is for this meter, which may be NULL. */
extern void kluster_charge(KlusterConnection *connection, KlusterMeter *meter);

/* Call it before each statement, when the connection is free. It may close the connection. */
extern void kluster_meter_statement(KlusterConnection *connection);

/* Adds the rows of its last statements. Those that are still running are stopped. */
extern void kluster_complete_meter(KlusterMeter *meter);

/* The rows that the session of a free connection has read since its begin. Returns false after a failure. */
extern bool kluster_fetch_read_counters(KlusterConnection *connection, uint64 *sum, TimestampTz until);

#endif
