/*
 * ddl_step.h: the statements that one transaction has executed on the shards so far, in order.
 *
 * A table may be renamed within the transaction. Work that is deferred to the commit belongs to the table,
 * not to its name, which another table may have by then.
 */
#ifndef KLUSTER_DDL_STEP_H
#define KLUSTER_DDL_STEP_H

#include "postgres.h"

#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_work.h"
#include "nodes/pg_list.h"

/* A statement that was executed on a shard, or is deferred to the commit. */
typedef struct KlusterStep
{
	KlusterIntent intent;
	char *former_database; /* if the step renames the table; otherwise NULL */
	char *former_table;
	char *put_off; /* see KlusterWork */
	List *doubts;
	KlusterCreation creation;
	int level;		/* nesting level of its subtransaction */
	bool cancelled; /* its subtransaction was rolled back, so it must be undone */
} KlusterStep;

/* Creates a step in the current memory context; its intent is not stored yet. */
extern KlusterStep *kluster_make_step(const KlusterWork *work, uint64 token);

/*
 * The deferred statement of a step, with the name that its table has after all steps; NULL if there is none.
 */
extern char *kluster_step_put_off(List *steps, const KlusterStep *step);

/* Queries that return a row if the step cannot be undone with the rows that exist now. */
extern List *kluster_step_questions(List *steps, const KlusterStep *step);

/* Is there a deferred DROP for the table that has this name now? */
extern bool kluster_steps_drop(List *steps, uint32 shard, const char *database, const char *table);

/* The step that has created the table that has this name now; NULL if the table is older. */
extern const KlusterStep *
kluster_steps_creation(List *steps, uint32 shard, const char *database, const char *table);

/*
 * The step that has created the table under this name, if no undo between now and its DROP TABLE names one of `texts`
 * (kluster_table_text()), except to drop it. Otherwise NULL.
 */
extern KlusterStep *kluster_steps_bare_creation(List *steps, uint32 shard, const char *database,
												const char *table, const List *texts);

/* Has a later step changed the table that this one has created? */
extern bool kluster_steps_alter(List *steps, const KlusterStep *creation);

/* Gives the steps of a subtransaction to its parent, and cancels them after a rollback. */
extern void kluster_end_steps_level(List *steps, int level, bool committed);

/* See kluster_work_standing_mark(). */
extern const char *kluster_steps_mark(List *steps, uint32 shard, const char *database, const char *table);

#endif
