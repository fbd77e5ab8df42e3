/*
 * advisory_store.h: the rows of a session's advisory locks on the metadata server.
 *
 * A claim is granted unless another compute node has a conflicting row that is granted, or has waited longer. Claims for one
 * key take turns. Each has a token of its own, so a statement that arrives late cannot change the row of a later claim.
 */
#ifndef KLUSTER_ADVISORY_STORE_H
#define KLUSTER_ADVISORY_STORE_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "nodes/pg_list.h"

#include "cluster/advisory/advisory_lock.h"

/* The columns that name a lock. */
#define KLUSTER_LOCK_KEY "db_name, class_id, object_id, key_form"

/* Row `o` keeps row `w` of the same lock waiting. */
#define KLUSTER_BLOCKS                                              \
	"o.comp_id <> w.comp_id AND (o.is_exclusive OR w.is_exclusive)" \
	" AND (o.is_granted OR (o.asked_at < w.asked_at AND NOT w.skips_queue))"

typedef struct KlusterClaim
{
	const char *database;
	KlusterAdvisoryLock lock;
	uint64 token;
	bool waits; /* it has a row also while it is not granted */
	bool skips_queue;
	TimestampTz asked_at;
} KlusterClaim;

/* Returns whether the claim is granted. Can be repeated. */
extern bool kluster_store_claim(const KlusterClaim *claim);

/* Might the claim be granted now? Only reads. */
extern bool kluster_is_claim_due(const KlusterClaim *claim);

/* Deletes the rows of this session for these locks (KlusterAdvisoryLock). Raises no error; false: they may still exist. */
extern bool kluster_delete_claims(const char *database, List *locks);

/* The values of KLUSTER_LOCK_KEY. */
extern char *kluster_key_values(const char *database, const LOCKTAG *tag);

#endif
