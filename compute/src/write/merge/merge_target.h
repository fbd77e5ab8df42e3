/*
 * merge_target.h: takes the target of a MERGE past the parser.
 *
 * transformMergeStmt() refuses a foreign table right after it has opened it, and PostgreSQL has no hook before. But each search for a name
 * calls the hash functions of a catalog cache through pointers. From there the target gets the kind of an ordinary table, in the relation
 * cache of this process alone. If that should ever fail, the result is PostgreSQL's refusal.
 *
 * The query keeps the wrong kind until it is planned (part_query.h), so PostgreSQL's rewriter adds the policies of the target.
 */
#ifndef KLUSTER_MERGE_TARGET_H
#define KLUSTER_MERGE_TARGET_H

#include "postgres.h"

/* Needs a transaction. Only the first call of a process with a database does anything. */
extern void kluster_watch_merge_targets(void);

/* Gives the table its kind back. Call it wherever the parser can be left: nothing else may take the table for one with a file. */
extern void kluster_end_merge_disguise(void);

#endif
