/*
 * example.h: one call of a statement with its values and its plan. It waits in shared memory for the reporter.
 */
#ifndef KLUSTER_EXAMPLE_H
#define KLUSTER_EXAMPLE_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "executor/execdesc.h"

/* An example gives way to a slower one, and after this time to any. */
#define KLUSTER_EXAMPLE_LIFE USECS_PER_HOUR

typedef struct KlusterExample
{
	uint64 id;
	uint64 time; /* in µs */
	TimestampTz at;
	char statement[4096]; /* empty: it may contain a password, and the plan too */
	char plan[16384];
} KlusterExample;

extern void kluster_examples_init(void);

/*
 * Returns the texts for a query that has run, in TopMemoryContext; NULL if that has failed. It raises no error but a cancel.
 * `text`: the statement as the client has sent it.
 */
extern KlusterExample *kluster_capture_example(QueryDesc *query, const char *text, int length);

/* Returns false if there is no room. */
extern bool kluster_hand_in_example(const KlusterExample *example);

/* Removes those that wait, and returns them. */
extern List *kluster_take_examples(void);

#endif
