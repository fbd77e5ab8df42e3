/*
 * term.h: keeps a transaction from committing on the word of a former primary.
 *
 * A replaced primary commits nothing, but it answers a compute node that has missed the failover. So a transaction could miss a duplicate or
 * a referencing row there, and commit on another shard. Against this, each shard stores a number, its term, with the server that has set it.
 *
 * - A server that has not set its term gets a higher one before it counts.
 * - Shards that a transaction uses together are brought to the same term. So the other shards learn of a failover before anything that
 *   concerns them is committed on the new primary.
 * - A transaction that relies on a shard without committing there reads the terms of its written shards at its end. If they have gone on,
 *   that shard must follow. This is a commit, for which a former primary gets no acknowledgement.
 */
#ifndef KLUSTER_TERM_H
#define KLUSTER_TERM_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "remote/connection.h"

/* Brings the shards to the same term, and returns it. A compute node asks them once for each topology. */
extern uint64 kluster_agree_on_term(const List *shards);

/* The transaction may commit only if this server has the newest rows of its shard. Sends nothing. */
extern void kluster_rely_on(const KlusterConnection *connection);

/* Before a commit releases any lock. `writers`: the connections that have changed rows. */
extern void kluster_announce_terms(const List *writers);

/*
 * Raises an error if a server on which the transaction relies was replaced. With two phases it comes between them, because a search for
 * referencing rows waits only for prepared ones.
 */
extern void kluster_confirm_terms(const List *writers);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_term_init(void);

#endif
