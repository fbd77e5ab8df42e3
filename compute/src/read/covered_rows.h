/*
 * covered_rows.h: tables of which the snapshot has lost rows.
 *
 * InnoDB shows one row for each primary key. If a transaction stores the key of a row that another one has removed since the snapshot, its own
 * row covers that one.
 */
#ifndef KLUSTER_COVERED_ROWS_H
#define KLUSTER_COVERED_ROWS_H

#include "postgres.h"

/* Holds until the change is rolled back, or the transaction ends. */
extern void kluster_note_covered_rows(Oid relid);

/* Before a read from the snapshot: raises a serialization failure for such a table. */
extern void kluster_refuse_covered_rows(Oid relid);

#endif
