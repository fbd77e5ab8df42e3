/*
 * ddl_snapshot.h: snapshots of the definitions, with which a new compute node begins (docs/internals/definitions.md).
 *
 * A snapshot is a list of entries that give an empty node what the log gives it up to a certain entry. The manager stores it, and
 * the appliers apply it like the log.
 */
#ifndef KLUSTER_DDL_SNAPSHOT_H
#define KLUSTER_DDL_SNAPSHOT_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * The snapshot that this node must load or complete, by the entry of the log at which it was taken; 0: none. The choice is stored
 * in this transaction.
 */
extern uint64 kluster_choose_snapshot(uint64 applied);

/* Entries of one database. */
typedef struct KlusterSnapshotPart
{
	const char *database;
	uint64 last; /* its last entry */
} KlusterSnapshotPart;

/* In their order; NIL if the snapshot was deleted. */
extern List *kluster_snapshot_parts(uint64 snapshot);

/* Those of the part that ends with `last`, as KlusterLoggedEntry. */
extern List *kluster_snapshot_entries(uint64 snapshot, uint64 last);

/* Does this session take a snapshot, or compare definitions? */
extern bool kluster_reads_definitions(void);

/* Executes or skips a statement of a snapshot that is no DDL. False for DDL. */
extern bool kluster_execute_for_snapshot(const RawStmt *statement, const char *source);

/* Keeps the sessions that read the definitions out of the way of applications. True: the statement needs no execution. */
extern bool kluster_yield_to_applications(Node *statement);

/* Records a statement that an administrator runs with kluster.local_ddl. */
extern void kluster_note_local_ddl(Node *statement);

/* Ends the sessions that read the definitions of this database. */
extern void kluster_end_readers_of(const char *database);

#endif
