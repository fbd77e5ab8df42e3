/*
 * portions.h: scans of which a query needs only the first rows, although the shard cannot have its LIMIT.
 *
 * Such a scan asks for a few rows. If they are not enough, it asks again from the beginning, for ten times as many, and at last for
 * all. Other transactions can change rows between these statements, so one of these rules keeps the result right:
 *
 * - The LIMIT counts the rows of the scan. Then it returns none before one statement has brought enough.
 * - The query holds a snapshot (consistent_read.h), or the order is that of the primary key, in which no row can move. Then the scan
 *   leaves out the rows that it has returned. Before the snapshot ends or its transaction changes the table, it reads the rest.
 * - The rows are locked later (candidates.h), which reads their newest version anyway.
 *
 * Otherwise the scan asks for all rows at once. It also reads statements with several ranges (route_text.h).
 */
#ifndef KLUSTER_PORTIONS_H
#define KLUSTER_PORTIONS_H

#include "postgres.h"

#include "nodes/execnodes.h"

/* The items of the plan (portion_plan.h). */
typedef enum KlusterPortionItem
{
	KLUSTER_PORTION_FLAGS, /* integer */
	KLUSTER_PORTION_FIRST, /* integer: the rows of the first statement if the LIMIT does not tell them */
	KLUSTER_PORTION_KEY,   /* integers: the fields that identify a row */
	KLUSTER_PORTION_ORDER, /* for kluster_begin_placement() */
	KLUSTER_PORTION_NULLS  /* for kluster_begin_null_order() */
} KlusterPortionItem;

#define KLUSTER_PORTIONS_TO_LIMIT 0x01
#define KLUSTER_PORTIONS_AS_NEEDED 0x02
#define KLUSTER_PORTIONS_BY_KEY 0x04	   /* no row can move in this order */
#define KLUSTER_PORTIONS_TO_LOCK 0x08	   /* a row that has moved may come out of order, as in PostgreSQL */
#define KLUSTER_PORTIONS_HAVE_PLACES 0x10  /* in the last field */
#define KLUSTER_PORTIONS_HAVE_MISSING 0x20 /* the first range has the rows that are not computed */

/* The expressions of the plan behind the holes of its text. */
enum
{
	KLUSTER_PORTION_COUNT,
	KLUSTER_PORTION_OFFSET,
	KLUSTER_PORTION_VALUES /* the first of those by which rows are sorted */
};

typedef struct KlusterPortions KlusterPortions;
struct KlusterScan;

/* NULL if `private` is NIL. From now on, the conditions of the node are checked here. */
extern KlusterPortions *kluster_begin_portions(struct KlusterScan *scan, List *private);

/* Like kluster_fetch(). */
extern bool kluster_fetch_portions(KlusterPortions *portions, char ***values, unsigned long **lengths);

/* Starts the scan before its first row is needed. */
extern void kluster_start_portions(KlusterPortions *portions);

/* The same in two steps, of which only the second reads rows. */
extern void kluster_send_first_portion(KlusterPortions *portions);
extern void kluster_check_first_portion(KlusterPortions *portions);

/* Of each row; 0 for NULL. */
extern int kluster_portion_fields(const KlusterPortions *portions);

extern bool kluster_portions_have_started(const KlusterPortions *portions);

/* Could the scan go on in portions only with a snapshot? */
extern bool kluster_portions_want_snapshot(const KlusterPortions *portions);

/* Reads the rest if later statements would see the change of one of these tables; NIL: if they would need the snapshot. */
extern void kluster_complete_portions(KlusterPortions *portions, const List *changed);

/* Call it when the scan ends or starts again. */
extern void kluster_stop_portions(KlusterPortions *portions);

#endif
