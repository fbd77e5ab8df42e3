/*
 * isolation.h: REPEATABLE READ and SERIALIZABLE.
 *
 * With its first statement, such a transaction takes snapshots on all shards (snapshot.h), and then reads only these. A row
 * that it changes or locks must still be as in the snapshot (read/snapshot_rows.h). This is snapshot isolation.
 *
 * In SERIALIZABLE, a transaction that changes rows also proves that everything it has read is still current, and keeps it
 * so until the commit (read_set.h). So it is as if all of it had run at its commit. One that only reads has run at its snapshots.
 *
 * A transaction can also work with locks instead of snapshots. It then reads the newest rows and keeps them locked, which is
 * MySQL's SERIALIZABLE. It does so
 * - from its first DDL on a table: MySQL cannot read a table that is newer than the snapshot, and DDL must see all rows;
 * - if the proofs of its session have failed repeatedly, so that a transaction that reads busy tables ends at last;
 * - in SERIALIZABLE without the metadata server.
 */
#ifndef KLUSTER_ISOLATION_H
#define KLUSTER_ISOLATION_H

#include "postgres.h"

#include "nodes/nodes.h"
#include "nodes/pg_list.h"

#include "remote/connection.h"
#include "remote/transactions/read_set.h"

/*
 * For a statement that begins: takes the snapshots, if it is the first one. `needed`: shards that it reads. `is_remote`: it
 * uses a shard, so that the snapshot of a single one can begin with its first message.
 */
extern void kluster_begin_isolation(List *needed, bool is_remote);

/* The same for a statement whose functions may use the shards later. */
extern void kluster_begin_isolation_now(void);

/* The ids of the shards from which tables can be read, as OIDs. */
extern List *kluster_readable_shards(void);

/* Takes snapshots on all shards, which nothing replaces later; false if it cannot. */
extern bool kluster_take_fixed_snapshots(void);

/* PostgreSQL 15 would let RESET change the level in the middle of a transaction. */
extern void kluster_check_isolation_reset(const Node *statement);

/* For a statement that needs the shard: raises an error if the transaction should have a snapshot there, and cannot. */
extern void kluster_require_snapshot(uint32 shard);

/* Does the transaction work with snapshots? Ask it after requesting the connection. */
extern bool kluster_uses_snapshots(void);

/*
 * Raises an error if the table was created or moved after the snapshots, which would have only a part of its rows, or if the
 * shard from which it is read has none.
 */
extern void kluster_require_table_in_snapshot(Oid relid, uint32 shard);

/* Finds the tables whose rows must not be read from a snapshot of this moment (hidden_tables.h). Set when the module is loaded. */
extern List *(*kluster_find_hidden_tables)(void);

/* Call it before a query is sent to a snapshot. */
extern void kluster_before_read(const KlusterRead *read);

/*
 * The transaction locks a row against all changes, where PostgreSQL would only protect its keys. Two that then update this row
 * are a deadlock here, and a serialization failure there. So a deadlock is reported as the latter.
 */
extern void kluster_note_key_share(uint32 shard);

/* A change of rows; `relid` is InvalidOid if anything may change. */
typedef struct KlusterWrite
{
	uint32 shard;
	Oid relid;
	bool inserts;
	bool keeps_keys; /* no row gets values of a unique key that it did not have */
	bool truncates;	 /* so it also deletes rows that are not in the snapshot */
} KlusterWrite;

/* Call it before the change is sent. */
extern void kluster_before_write(const KlusterWrite *write);

/* Raises a serialization failure instead, if the transaction may have seen that the key was free. InvalidOid: the duplicate is in a table that was not written. */
extern void kluster_before_duplicate_error(Oid relid);

/* Goes on with locks instead of snapshots. Raises an error if rows that were read have changed. */
extern void kluster_switch_to_locks(void);

/* Before the commit: proves the reads, and ends the snapshots that it does not depend on. */
extern void kluster_finish_isolation(void);

/*
 * Must a commit on one shard be decided on the metadata server, if the transaction has read others? A reader could otherwise
 * see it without an earlier transaction on which it depends.
 */
extern bool kluster_commits_through_gate(void);

#endif
