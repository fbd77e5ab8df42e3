/*
 * reference_probe.h: asks for many values of several foreign keys in one request for each shard, which waits for no row.
 *
 * It hopes for the usual answer: that the referenced rows of new values can be locked at once, and that no row refers to lost values. These
 * values become known (reference_known.h). The others are left to the queries of reference.h.
 */
#ifndef KLUSTER_REFERENCE_PROBE_H
#define KLUSTER_REFERENCE_PROBE_H

#include "postgres.h"

#include "constraints/reference.h"
#include "remote/connection.h"

/* Of one key in one request. */
#define KLUSTER_MOST_VALUES 1000

typedef struct KlusterProbe KlusterProbe;

extern KlusterProbe *kluster_begin_probe(void);
extern void kluster_end_probe(KlusterProbe *probe);

/* False if no shard can be asked in this way. A lost value must be gone from its shard when the question arrives. */
extern bool
kluster_add_to_probe(KlusterProbe *probe, const KlusterReference *reference, const KlusterKeyRow *row);

/* Asks all shards, and ends the probe. For lost values it includes kluster_await_referencing(). */
extern void kluster_run_probe(KlusterProbe *probe);

/* Instead of that: the query for one shard, which is to follow a change there (statement.h); NULL: none. */
extern const char *kluster_probe_text(KlusterProbe *probe, uint32 shard);

/* Takes its answer, and ends the probe. Returns whether nothing is left to ask. */
extern bool kluster_take_probe_answer(KlusterProbe *probe, KlusterConnection *connection);

/* For a referenced row that a query has locked: waits if another program is changing these values, and returns whether they have stayed. */
extern bool kluster_lock_unique_entry(const KlusterReference *reference, const KlusterKeyRow *row);

#endif
