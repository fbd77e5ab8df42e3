/* stamps.h: the values of the hidden columns of table/row_stamps.h. */
#ifndef KLUSTER_STAMPS_H
#define KLUSTER_STAMPS_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "read/locking/locker.h"

/* The births of a row that has got other keys begin at its lineage, and there are this many. */
#define KLUSTER_LINEAGE_SPAN 256

/* For new rows. No two calls of a process give the same. */
extern int64 kluster_new_birth(void);

/* Of the rows that this transaction writes. */
extern TransactionId kluster_own_version(void);

/* Makes it the xmin of the row in a slot for heap tuples. */
extern void kluster_show_version(TupleTableSlot *slot, TransactionId version);

/* An expression for the lineage of the row. */
extern char *kluster_lineage_text(const KlusterRowLocker *locker, const KlusterFoundRow *row);

/* An expression for its birth after a change of a key. `row`: NULL for an UPDATE, in which it must be the first assignment. */
extern char *kluster_rebirth_text(const KlusterRowLocker *locker, const KlusterFoundRow *row);

/* Grows whenever this process prepares such a change. */
extern uint64 kluster_rebirths(void);

/* Has this transaction prepared one for the table, or for another partition of its root, since the number was `count`? */
extern bool kluster_has_rebirths_since(Oid relid, uint64 count);

#endif
