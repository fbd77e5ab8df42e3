/*
 * execution.h: one call of a client's statement, from its first message to its entry in the ledger.
 */
#ifndef KLUSTER_EXECUTION_H
#define KLUSTER_EXECUTION_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "activity/statements/example.h"
#include "activity/statements/ledger.h"

typedef struct KlusterRun
{
	KlusterSums sums; /* time, round trips and rows so far */
	KlusterExperience experience;
	bool is_fetch;			 /* of a cursor, so its rows may belong to an earlier statement for a shard */
	bool is_sample;			 /* its rows on the shards are exact, and typical */
	KlusterExample *example; /* NULL: none */
	KlusterIdentity identity;
} KlusterRun;

/* Reads the name of the session's role if it has changed. It uses the catalogs, so never call it after an error. */
extern void kluster_follow_role(void);

/* Is this the session of a client, and not one of Kluster itself? */
extern bool kluster_is_tracked_session(void);

/* Names the statement. Keeps the time and the round trips that `run` has, which are those of parsing and planning. */
extern void kluster_identify_run(KlusterRun *run, const char *text, int length, KlusterReading reading);

/* Call it before the statement sends anything to the shards, also when it goes on after a pause. */
extern void kluster_watch_shards(const KlusterRun *run, TimestampTz now);

/*
 * Adds the rows that the shards have read since then; true if it has asked a shard. `finished`: the memory of a query that reads
 * no more rows; may be NULL.
 */
extern bool kluster_add_rows_read(KlusterRun *run, MemoryContext finished, TimestampTz now);

/* Would this call be a better example than the last one, and is the work allowed? */
extern bool kluster_wants_example(const KlusterRun *run, TimestampTz now);

/* Makes it a failed call; `error` may be NULL. Like the next function, it raises no error. */
extern void kluster_record_failure(KlusterRun *run, const ErrorData *error);

/* Enters the call in the ledger, and clears `run` for the next one. */
extern void kluster_record_run(KlusterRun *run);

extern void kluster_clear_run(KlusterRun *run);

#endif
