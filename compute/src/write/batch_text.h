/*
 * batch_text.h: one UPDATE or DELETE for rows that are given by their keys.
 *
 *   UPDATE t AS r0 SET a = (CASE id WHEN 1 THEN 'x' WHEN 2 THEN 'y' END), b = 0 WHERE id IN (1,2)
 *
 * A join with a list of values is about as fast. But this form has a single table, so all that analyses changes understands it
 * (change_text.h).
 */
#ifndef KLUSTER_BATCH_TEXT_H
#define KLUSTER_BATCH_TEXT_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "table/options.h"

/* Otherwise MySQL would scan a small table, and wait for the locks of other rows. */
#define KLUSTER_BATCH_HINT "INDEX(r0 PRIMARY)"

/* A column, and its literal for each row. */
typedef struct KlusterAssignment
{
	const char *name;
	List *literals;
} KlusterAssignment;

typedef struct KlusterBatchRows
{
	const KlusterTable *table;
	List *conditions; /* for each row, like "`a` = 1 AND `b` = 'x'" */

	/* NIL for a DELETE. MySQL assigns from left to right, so only the last one may change the key. */
	List *assignments;
} KlusterBatchRows;

/* `is_ordered`: the shard must change the rows in the order of the list. */
extern char *kluster_batch_text(const KlusterBatchRows *rows, bool is_ordered);

/* The statement for only one of the rows. */
extern char *kluster_single_text(const KlusterBatchRows *rows, int number);

#endif
