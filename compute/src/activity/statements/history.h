/*
 * history.h: the counts of all compute nodes on the metadata server, as one row for each slice of time and node.
 *
 * A slice is written under a key that its node has chosen, so writing it again changes nothing. Only its own node merges it with
 * others, and only when no write is in doubt. So nothing counts twice after a failure.
 */
#ifndef KLUSTER_HISTORY_H
#define KLUSTER_HISTORY_H

#include "postgres.h"

#include "activity/statements/slice.h"

#define KLUSTER_HISTORY_DAYS 8

/* Has the manager created the tables, and granted them? */
extern bool kluster_has_history(void);

/* The statement that stores a slice of this node. It may be executed several times. */
extern char *kluster_slice_statement(HTAB *slice);

/* Merges the old slices of this node into longer ones, and deletes the oldest of all nodes. */
extern void kluster_age_history(void);

/*
 * Adds up the counts between two moments. Statements that are not in `known`, a table with ids as keys, count as the other
 * statements. The members of a row's `nodes` are positions in `*nodes`, a list of names.
 */
extern HTAB *kluster_read_history(TimestampTz since, TimestampTz until, HTAB *known, List **nodes);

#endif
