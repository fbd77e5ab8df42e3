/*
 * ledger.h: the statements of this compute node in shared memory, until the reporter takes their counts.
 *
 * Its size is fixed. A new statement takes the place of one without counts, or else of a lighter one, whose counts go to the
 * other statements. What sessions call raises no error, and never waits for more than a spinlock.
 */
#ifndef KLUSTER_LEDGER_H
#define KLUSTER_LEDGER_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "activity/statements/form.h"
#include "activity/statements/slice.h"

#define KLUSTER_ERROR_ROOM 400

typedef struct KlusterIdentity
{
	uint64 id; /* the same on all compute nodes */
	NameData database;
	NameData role;
	KlusterForm form; /* the last member, so that a copy can end with its text */
} KlusterIdentity;

/* What earlier calls tell about the next one. All zero for an unknown statement. Durations are in µs. */
typedef struct KlusterExperience
{
	uint64 usual_time;
	uint32 samples; /* calls whose rows on the shards were measured ... */
	double usual_rows;
	TimestampTz sampled_at;
	uint64 example_time; /* of the call whose plan was captured ... */
	TimestampTz example_at;
} KlusterExperience;

typedef struct KlusterEntry
{
	KlusterSums sums;
	bool is_sample;
	bool has_example;
	const char *error; /* NULL: none, or its text is unknown */
} KlusterEntry;

/* What the metadata server must learn about a statement, beside its counts. */
typedef struct KlusterNews
{
	uint64 id;
	KlusterIdentity *identity; /* NULL: it was sent recently */
	char *error;			   /* NULL: none */
} KlusterNews;

extern void kluster_ledger_init(void);

extern void kluster_copy_identity(KlusterIdentity *to, const KlusterIdentity *from);

extern KlusterExperience kluster_experience_of(uint64 id);

extern void kluster_enter_call(const KlusterIdentity *identity, const KlusterEntry *entry);

extern bool kluster_ledger_has_counts(void);

/* Moves all counts to the slice, which keeps `most` statements. Returns the KlusterNews about these. */
extern List *kluster_drain_ledger(HTAB *slice, int most);

#endif
