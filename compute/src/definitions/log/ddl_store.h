/*
 * ddl_store.h: data for schema changes on the metadata server: the lock, the definitions log, intents, and
 * the position of every compute node in the log.
 */
#ifndef KLUSTER_DDL_STORE_H
#define KLUSTER_DDL_STORE_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "definitions/log/ddl_work.h"

/*
 * Takes the definitions lock of the cluster; raises an error after a timeout. Returns the number of the
 * connection that has it.
 */
extern uint64 kluster_store_lock(void);

/*
 * Takes an additional lock for compute nodes of version 1.0, and creates missing private tables. Requires the
 * definitions lock; can be repeated.
 */
extern void kluster_store_lock_older(void);

/* Has the cluster compute nodes that hold the definitions lock for a whole transaction, and take no locks of others? */
extern bool kluster_store_has_earlier_nodes(void);

/* Has another compute node of the cluster an extension before 1.<minor>? */
extern bool kluster_store_has_nodes_before(int minor);

/* The reason and the hint if the cluster is recorded as closed; otherwise NULL. Certain only with the definitions lock. */
extern char **kluster_store_closure(void);

extern bool kluster_store_lock_is_free(void);

/* Lets only one process end the work of a dead transaction; false if another one does. */
extern bool kluster_store_lock_work_of(uint64 token);

/* Creates missing private tables. Must not be called within a MySQL transaction. */
extern void kluster_store_prepare(void);

/* Releases these locks; never fails. */
extern void kluster_store_unlock(void);

/* A number that is unique among the transactions of all compute nodes. */
extern uint64 kluster_store_new_token(void);

/* The id of the last entry in the log; 0 if it is empty. */
extern uint64 kluster_store_newest(void);

typedef struct KlusterIntent
{
	uint64 id;
	uint64 token;
	uint32 shard;
	char *undo; /* NULL: nothing to take back */
	char *guard_database;
	char *guard_table;
	char *mark;
	char *at_commit; /* NULL: nothing to do after the commit */
	bool committed;	 /* the log has entries of the token */
} KlusterIntent;

/*
 * Stores KlusterIntents of one transaction, and sets their ids. With `needs_lock`, returns false if this session does not hold the definitions lock; without it, if
 * the transaction was abandoned.
 */
extern bool kluster_store_new_intents(const List *intents, bool needs_lock);
extern int kluster_store_count_intents(uint64 token);
/* Returns a statement for kluster_store_append() that changes the deferred work of an intent. */
extern char *kluster_store_put_off_text(uint64 id, const char *at_commit);
extern void kluster_store_forget_intents(const List *intents);
extern bool kluster_store_has_intent(uint64 id);

/* Has a transaction without locks deferred work there? Names with its token do not count, because nobody else uses them. */
extern bool kluster_store_has_left_work(uint32 shard);

/*
 * The intents of a transaction, oldest first. 0: of all transactions without a row in kluster_lockers. It is not repeated after a
 * lost connection.
 */
extern List *kluster_store_intents(uint64 token);

/*
 * Appends entries to the log in a MySQL transaction that stays open. The same transaction deletes the token's
 * intents without deferred work, and executes `statements`.
 *
 * `seen`: the last entry that this node has. Returns the id of the last entry. Returns 0 if another
 * transaction may have changed definitions meanwhile, because this session does not hold the lock, or because
 * the first compute node of version 1.0 has joined the cluster.
 */
extern uint64 kluster_store_append(uint64 token, uint64 seen, List *entries, List *statements);

/* Does the log have entries with this token? */
extern bool kluster_store_has(uint64 token);

/* The id of the last of them, which is higher than `after`; 0: none. */
extern uint64 kluster_store_last_entry(uint64 token, uint64 after);

/* The mark of an item of a snapshot that has replaced the beginning of the log (ddl_compaction.h). */
typedef struct KlusterCompacted
{
	uint64 compaction; /* the same for all its items; 0: an ordinary entry */
	int place;		   /* from 1 */
	int postgres_major;
	int extension_minor;
} KlusterCompacted;

typedef struct KlusterLoggedEntry
{
	uint64 id;
	uint64 token;
	uint32 initiator;
	uint32 shard;
	char *database;
	char *user; /* of the session */
	char *role;
	char *search_path;
	char *operation;
	char *source;
	bool is_of_snapshot; /* then `id` counts within the snapshot (ddl_snapshot.h) */
	KlusterCompacted compacted;
} KlusterLoggedEntry;

/* At most `limit` entries after `after`, in order. Only entries of this database, unless it is NULL. */
extern List *kluster_store_entries(uint64 after, uint64 up_to, const char *database, int limit);

/* The entries that a query returns, with the columns of the structure. */
extern List *kluster_store_read_entries(const char *query);

/* All entries about roles up to this one, in order. */
extern List *kluster_store_role_entries(uint64 up_to);

#define KLUSTER_SNAPSHOTS "kluster_ddl_snapshots"

/* Does the manager take snapshots, and make compute nodes anew? */
extern bool kluster_store_has_snapshots(void);

/* Reports the position of this node to the other compute nodes, and its faults to the manager. */
extern void kluster_store_report(uint64 applied);

/* Names of running compute nodes that have not applied `id`, separated by commas; NULL if there are none. */
extern char *kluster_store_behind(uint64 id);

/* A table that a job is moving to another shard. */
typedef struct KlusterMove
{
	char *job; /* its id */
	char *table;
} KlusterMove;

/*
 * Finds a moving table. `condition`: of MySQL, on table_database and table_name. Returns false without a match, and with
 * a metadata database of an earlier version.
 */
extern bool kluster_store_find_move(const char *condition, KlusterMove *move);

/* Can this compute node ask a manager to move tables? */
extern bool kluster_store_accepts_moves(void);

/* Asks for the move of a table (`database.schema.table`) between two shards. `token`: identifies the request. */
extern void kluster_store_request_move(uint64 token, uint32 from, const char *to, const char *table);

typedef struct KlusterMoveState
{
	char *job; /* its id; NULL: not started yet */
	bool done;
	char *failure; /* NULL: it has not failed */
} KlusterMoveState;

extern KlusterMoveState kluster_store_requested_move(uint64 token);

/* Names of the MySQL databases on a shard that begin with `prefix`. */
extern List *kluster_store_databases_like(uint32 shard, const char *prefix);

#endif
