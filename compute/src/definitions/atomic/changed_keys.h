/*
 * changed_keys.h: finds the primary keys of the rows that a branch has changed.
 *
 * The connection for DDL does this, and keeps the keys in temporary tables. It sees the former rows in READ COMMITTED. In
 * READ UNCOMMITTED it sees those of the branch, because all other writers are locked out (branch_locks.h).
 *
 * When a row was changed first, it had its former values. So the conditions of the branch's statements find it among the former
 * rows, at the same cost as before. New keys are in the text of their statements. Where the texts do not tell, the whole table
 * is searched for rows that the branch has locked. Keys of unchanged rows do no harm.
 */
#ifndef KLUSTER_CHANGED_KEYS_H
#define KLUSTER_CHANGED_KEYS_H

#include "postgres.h"

#include "definitions/atomic/changed_tables.h"

/* Put it before a statement that must see the rows of the branch. */
#define KLUSTER_IN_BRANCH "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; "

/* Tables with keys or saved rows name their columns by position: c0, c1 and so on. */
typedef enum KlusterColumnText
{
	KLUSTER_OWN_NAMES,	 /* `alias`.`name`, ... */
	KLUSTER_POSITIONS,	 /* `alias`.c0, ... */
	KLUSTER_DEFINITIONS, /* c0 int, ... */
} KlusterColumnText;

/* `alias`: NULL for none. */
extern char *kluster_column_list(const KlusterChangedTable *table, KlusterColumnText form, const char *alias,
								 bool only_key);

/* The condition that a row of the table (`own`) has the key of a row with columns by position (`other`). */
extern char *kluster_same_key(const KlusterChangedTable *table, const char *own, const char *other);

/* Creates a temporary table for keys or whole rows of the table, and returns its name. */
extern char *kluster_scratch_table(uint32 shard, const KlusterChangedTable *table, bool only_key);

/* Drops these tables. Never fails. */
extern void kluster_drop_scratch_tables(uint32 shard, bool has_failed);

/* Creates and fills `keys` of all tables with `columns`. */
extern void kluster_find_changed_keys(const KlusterBranchChanges *changes);

/* Adds the keys that only the rows of the branch tell. Needed again after a rollback to a savepoint. */
extern void kluster_find_new_keys(const KlusterBranchChanges *changes);

#endif
