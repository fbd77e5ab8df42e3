/*
 * session_rows.h: the rows that the shards read for a statement of the client.
 *
 * MySQL counts rows for a session, and a question for its counters costs more than a simple query. So only samples are
 * measured, with a question before and one after. For all other statements the connection notes what they are expected to read.
 * If one of these turns out to be slow, one question afterwards is enough: the rows beyond those expected are its own.
 */
#ifndef KLUSTER_SESSION_ROWS_H
#define KLUSTER_SESSION_ROWS_H

#include "postgres.h"

#include "remote/connection.h"

typedef struct KlusterRowsRead
{
	uint64 rows;
	bool is_exact;
	bool is_sample; /* exact, and not chosen for its duration */
	int questions;	/* since the last result */
} KlusterRowsRead;

/* `continues`: the statement takes over the results that the previous one has left open, as FETCH does. */
extern void kluster_begin_session_rows(bool is_sample, bool continues);

/* Call it before each statement, when the connection is free and open. It may close the connection. */
extern void kluster_note_session_statement(KlusterConnection *connection);

/*
 * `expected`: the result if nothing is measured. Results in the memory `finished` (NULL: none) are of no more use. It can be
 * cancelled, but a failure of a shard only makes the result an estimate.
 */
extern KlusterRowsRead kluster_end_session_rows(bool is_slow, uint64 expected, MemoryContext finished);

/* Instead of the end, after an error. Returns true if the statement has used a shard. */
extern bool kluster_abandon_session_rows(bool is_slow);

/* The next statements are not counted. */
extern void kluster_forget_session_rows(void);

#endif
