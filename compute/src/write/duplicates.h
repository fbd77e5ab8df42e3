/*
 * duplicates.h: finds the rows that ON CONFLICT DO NOTHING skips, without locking them.
 *
 * An INSERT IGNORE would wait for any lock of the existing row, and then keep a shared one. Two transactions that go on to update the row would
 * be a deadlock. It still decides for the rows that are not found here.
 */
#ifndef KLUSTER_DUPLICATES_H
#define KLUSTER_DUPLICATES_H

#include "postgres.h"

#include "write/modify_state.h"

/* Sets `exists` for the new rows that have a duplicate in `modify->compared`. Like PostgreSQL, it waits for those who are writing one. */
extern void kluster_find_duplicates(KlusterModify *modify, TupleTableSlot **rows, int count, bool *exists);

#endif
