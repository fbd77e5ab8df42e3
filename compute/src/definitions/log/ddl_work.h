/*
 * ddl_work.h: schema changes beyond this PostgreSQL server: statements on the shards, and the definitions log
 * for the other compute nodes.
 *
 * MySQL commits every DDL statement at once, PostgreSQL only at the end of the transaction. The log and the
 * intents keep both consistent:
 *
 * 1. A schema change takes its locks on all compute nodes (cluster/locks/table_locks.h), and waits until this node has
 *    applied the whole log. Transactions with other locks run at the same time (ddl_turn.h).
 * 2. Before a statement is sent to a shard, an intent is stored in the metadata database. It says how to undo
 *    the statement and which work is deferred to the commit. Then the statement is executed. Destructive
 *    statements are only stored as deferred work.
 * 3. Before PostgreSQL commits, it takes the definitions lock, a user lock on the metadata server.
 *    Then one MySQL transaction appends the log entries and deletes the intents without
 *    deferred work. Its COMMIT is the commit of the schema change. If the transaction has also written rows,
 *    its commit decision (commit_log.h) is part of the same MySQL transaction. The number of the log entry is
 *    stored in the PostgreSQL transaction together with the definition.
 * 4. After the commit the deferred work (DROP TABLE) is executed, and the remaining intents are deleted.
 *    After a rollback the executed statements are undone.
 * 5. The locks of a dead transaction stay until a holder has ended its intents. If the log has their token, it executes
 *    the deferred work; otherwise it undoes the statements. Both can be repeated, because each statement
 *    writes the intent's mark into the comment of its table, and only a table with this mark is changed back.
 *    Changes of columns and keys write the mark just before (tables/ddl_alter_step.h).
 *
 * If the process dies:
 *
 * - before 2, or between the intent and its statement: the mark does not exist, so nothing is undone.
 * - between 2 and 3: a holder undoes the statements. PostgreSQL has rolled back by itself.
 * - between 3 and PostgreSQL's commit: the log has the definition. This compute node applies its own entry
 *   like the entries of others, because its stored number is lower. The client got no answer, or an error
 *   that says so.
 * - during 4: a holder does the rest.
 *
 * Locks and intents are rows, which survive a failover of the metadata server. If it happens during 3, the transaction takes the
 * definitions lock again (ddl_right.h), and the log shows whether its COMMIT succeeded; if not, it is repeated. A holder first
 * ends the statement that the dead transaction may still be executing on a shard.
 */
#ifndef KLUSTER_DDL_WORK_H
#define KLUSTER_DDL_WORK_H

#include "postgres.h"

#include "datatype/timestamp.h"

#include "cluster/locks/lock.h"
#include "definitions/replay/known_names.h"
#include "remote/transactions/commit_log.h"
#include "table/table_shape.h"

/*
 * Takes the locks that all DDL needs, and applies the log on this compute node. Has no effect if the transaction has them.
 */
extern void kluster_work_begin(void);

/* The same with a `scope` that keeps other DDL out (ddl_turn.h; NULL: none). The caller applies the log. */
extern void kluster_work_begin_with(KlusterLock *scope);

/* Records that the transaction takes user locks on the metadata server. They are released at its end. */
extern void kluster_work_takes_user_locks(void);

/* Returns a mark for the comment of the next table that is created or altered. */
extern char *kluster_work_mark(void);

/*
 * The current mark of a table if this transaction has created or altered it, otherwise "". Undoing the next
 * statement must restore this mark, because earlier statements are only undone on a table with their mark.
 */
extern const char *kluster_work_standing_mark(uint32 shard, const char *database, const char *table);

/* Has this transaction created a table of this name? It may be false after a change of the table. */
extern bool kluster_work_has_created(uint32 shard, const char *database, const char *table);

/*
 * Call it before a change of a table. If every rollback of the change drops the table, and nothing on the way there depends on its
 * definition, the change needs no undo: then this returns the mark that the table must keep, otherwise NULL. `referenced`: the
 * tables to which it will refer, as kluster_table_text().
 */
extern const char *
kluster_work_extend_creation(uint32 shard, const char *database, const char *table, List *referenced);

/* Does a step create its table? Then the rows of the table need no undo (saved_rows.h). */
typedef enum KlusterCreation
{
	KLUSTER_CREATES_NOTHING,
	KLUSTER_CREATES_TABLE,
	KLUSTER_CREATES_UNLINKED /* ... and it may stay after a rollback to a savepoint (ddl_savepoint.h) */
} KlusterCreation;

/*
 * Executes `sql` on a shard now. `undo` reverses it if the table has the comment `mark` (NULL, NULL: nothing
 * to undo). Deferred work is executed after the commit. It uses the name that the table has then, because
 * later statements of the transaction may rename it.
 */
typedef struct KlusterWork
{
	uint32 shard;
	const char *sql;
	int options; /* for this script (script.h) */
	const char *undo;
	const char *database; /* name of the table after `sql`; NULL: no table */
	const char *table;
	const char *former_database; /* its name before, when `sql` renames it; otherwise NULL */
	const char *former_table;
	const char *mark;
	const char *put_off;   /* deferred: KLUSTER_DROP_TABLE or ALTER TABLE clauses; NULL: nothing */
	const char *at_commit; /* a complete deferred statement; NULL: none */
	List *doubts;		   /* see shape_doubt.h */
	KlusterCreation creation;
	int level; /* nesting level of the subtransaction whose rollback undoes it; 0: the current one */
} KlusterWork;

#define KLUSTER_DROP_TABLE "DROP TABLE IF EXISTS"

extern void kluster_work_do(const KlusterWork *work);

/*
 * The same for several KlusterWorks, with one write of their intents, and on all shards at once (kluster_try_scripts()). `running`: may be
 * NULL; after an error it points to the work that has raised it, or is unchanged.
 */
extern void kluster_work_do_all(const List *works, const KlusterWork *volatile *running);

/* The steps so far, as KlusterStep (ddl_step.h). */
extern List *kluster_work_steps(void);

/*
 * Would rows that this transaction has written prevent its rollback, if they were committed now? They can violate
 * a key that it has dropped.
 */
extern bool kluster_work_cannot_go_back(void);

/* Is there a deferred DROP for a table with this name? It would conflict with a new table. */
extern bool kluster_work_drops(uint32 shard, const char *database, const char *table);

/* Renames a table with a deferred DROP, so that its name can be used again. */
extern void kluster_work_set_aside(uint32 shard, const char *database, const char *table);

/* The data of a definition in the log. */
typedef struct KlusterLogEntry
{
	const char *object_name;
	const char *schema;
	const char *object_type; /* of the enum objtype */
	const char *operation;	 /* of the enum optype */
	const char *source;		 /* SQL that the other compute nodes execute */
	const char *settings;	 /* JSON object of settings that matter for it; NULL: none */
	uint32 shard;			 /* where the tables are that it creates; 0: none, or all */

	/* NULL: the current one. Otherwise this node applies the entries too, like those of another node. */
	const char *database;
	/* Set by kluster_work_log(), because the transaction may change them before its commit. */
	const char *user; /* of the session */
	const char *role;
	const char *search_path; /* unless it is set already */

	KlusterNames names; /* empty for a statement of the extension */
	uint64 seen;		/* the last entry that this node had when it read the names */
	char *unseen;		/* NULL: nothing */
} KlusterLogEntry;

/* Notes for so many of the last entries of this transaction what they have not seen (replay/known_names.h). */
extern void kluster_work_find_unseen(int entries);

/* The same for the last time: before the rename of a schema, which keeps all other DDL out and gives the names another meaning. */
extern void kluster_work_settle_names(void);

/* Adds an entry to the log when the transaction commits. */
extern void kluster_work_log(const KlusterLogEntry *entry);

/* Returns a statement for the metadata server that stores the position of a sequence; NULL: none. */
typedef char *(*KlusterPositionText)(Oid sequence);

/*
 * Records that this transaction restarts a sequence. At the commit, its position becomes the position in the
 * whole cluster, by a statement in the MySQL transaction that appends to the log.
 */
extern void kluster_work_restart(Oid sequence, KlusterPositionText position);

/*
 * Does this transaction restart the sequence? Until the commit only this transaction can use it, and only on
 * this server.
 */
extern bool kluster_work_restarts(Oid sequence);

/*
 * Identifies the definitions of this transaction in the whole cluster. While an entry is applied, it is the
 * entry's token.
 */
extern uint64 kluster_work_token(void);

/* Step 3 up to its COMMIT. Returns the open MySQL transaction; NULL if there is nothing for the log. */
extern const KlusterLogTransaction *kluster_work_append(void);

/* Step 4. Returns false if the tables must stay locked for a holder. Raises no error. */
extern bool kluster_work_end(bool committed);

/* The part of step 4 that needs no locks. Waits until the other compute nodes have applied the entries. Raises no error. */
extern void kluster_work_after_locks(void);

/* Gives the work of a subtransaction to its parent, or cancels it. */
extern void kluster_work_end_subtransaction(SubTransactionId mine, SubTransactionId parent, bool committed);

/* Undoes the cancelled steps, while the locks of their subtransaction are still held. Raises no error. */
extern void kluster_work_undo_cancelled(void);

/* Refuses PREPARE TRANSACTION after DDL. */
extern void kluster_work_refuse_prepare(void);

#endif
