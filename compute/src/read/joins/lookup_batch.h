/*
 * lookup_batch.h: one request of a scan with lookups, from its statements to the answers that are kept.
 */
#ifndef KLUSTER_LOOKUP_BATCH_H
#define KLUSTER_LOOKUP_BATCH_H

#include "read/joins/lookups.h"
#include "read/joins/request.h"

/* The factor by which requests become smaller. */
#define KLUSTER_SHRINKING 8

/* A request in the making. */
typedef struct KlusterLookupBatch
{
	KlusterScan *scan;
	KlusterConnection *connection;
	List *statements;
	struct text_map_hash *known;
	Size bytes;
	MemoryContext memory;
	bool has_repeats; /* several rows need one of its statements */
	KlusterRequest request;
	MemoryContext reply;
	KlusterResult *result; /* NULL: it is not sent */
} KlusterLookupBatch;

/* In the current memory context. */
extern KlusterLookupBatch *kluster_make_lookup_batch(KlusterScan *scan);

/* Adds a filled statement to the batch `argument`, unless it has an answer. Returns false if the batch is full. */
extern bool kluster_take_statement(const char *filled, void *argument);

/* Leaves `result` NULL if the scan shall send the statement itself. */
extern void kluster_send_lookup_batch(KlusterLookupBatch *batch);

/* For a batch with a result. Keeps the answers if they fit into their memory. */
extern void kluster_receive_lookup_batch(KlusterLookupBatch *batch);

/* What is asked for in place of a filled statement. */
extern const char *kluster_asked_statement(const KlusterLookups *lookups, const char *filled);

/* For such a statement; KLUSTER_NO_ANSWER if it has none. */
extern int kluster_number_of_answer(const KlusterLookups *lookups, const char *sql);

extern void kluster_forget_answers(KlusterLookups *lookups);

#endif
