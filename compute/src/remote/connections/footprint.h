/*
 * footprint.h: the tables that a branch has used, and the changes that it has sent.
 *
 * Only DDL in the same transaction needs this (ddl_autocommit.h). So statements are merely copied here, up to a limit, and
 * analysed when the DDL comes. A level is the nesting level of a subtransaction; savepoint s<level> precedes its changes.
 */
#ifndef KLUSTER_FOOTPRINT_H
#define KLUSTER_FOOTPRINT_H

#include "postgres.h"

#include "nodes/nodes.h"
#include "nodes/pg_list.h"

#include "remote/connections/state.h"

/* MySQL keeps its metadata lock until the end of the branch, also after a rollback to a savepoint. */
typedef struct KlusterUsedTable
{
	char *text;			 /* "`database`.`table`" */
	bool is_target;		 /* of a change ... */
	bool has_shard_keys; /* ... for which MySQL has enforced its foreign keys */
	int lock_level;		 /* the outermost one at which a query has locked rows; 0: none */
	int key_level;		 /* the same for the check of a foreign key */
} KlusterUsedTable;

typedef struct KlusterSentChange
{
	const KlusterUsedTable *table;
	CmdType operation;
	int level;
	char *rest;		 /* the text after the name of the table; NULL: any number of changes beyond the limit */
	uint64 first_id; /* an INSERT has generated no lower value for AUTO_INCREMENT */
} KlusterSentChange;

struct KlusterFootprint
{
	List *tables;		/* of KlusterUsedTable */
	List *changes;		/* of KlusterSentChange, in order */
	bool has_any_table; /* it has sent text of a user, which may name tables in any way */
	int unknown_level;	/* the outermost one at which such text may have changed rows; 0: none */

	int stored_level; /* the outermost one at which rows were changed for sure; 0: none */
	bool is_written;

	MemoryContext context;
	Size bytes;
	KlusterSentChange *unanswered;
};

/* Changes when a branch loses locks or changes, and when it may change rows unnoticed. */
extern uint64 kluster_branch_epoch;

/* Empty if the connection has no branch. */
extern KlusterFootprint *kluster_footprint(KlusterConnection *connection);

/* Records a statement, after the savepoints for it are counted. Has no effect outside of a branch. */
extern void kluster_note_statement(KlusterConnection *connection, const char *sql);

/* In the text of a query that checks foreign keys. */
#define KLUSTER_KEY_CHECK_ALIAS " AS kluster_held_key"

/* Records a query that has followed the last statement in its request. */
extern void kluster_note_used_tables(KlusterConnection *connection, const char *sql);

/* The last statement changes rows in InnoDB, unless it fails. */
extern void kluster_note_stored_rows(KlusterConnection *connection);

/* The last statement has succeeded. */
extern void kluster_note_answer(KlusterConnection *connection);

/* The next statement is the text of a user. */
extern void kluster_note_user_text(KlusterConnection *connection, bool may_change);

/* Has the branch changed or locked rows at a level below this one? */
extern bool kluster_has_work_below(KlusterConnection *connection, int level);

/* At the end of the subtransaction with this nesting level, and at the end of the branch. They never fail. */
extern void kluster_end_footprint_level(KlusterConnection *connection, int level, bool is_commit);
extern void kluster_forget_footprint(KlusterConnection *connection);

#endif
