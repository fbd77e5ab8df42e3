/*
 * arbiter.h: finds the row with which a new row conflicts, by one of the unique indexes of ON CONFLICT.
 */
#ifndef KLUSTER_ARBITER_H
#define KLUSTER_ARBITER_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "constraints/conflict_check.h"
#include "index/index_writer.h"
#include "write/modify_state.h"

typedef struct KlusterArbiterPart KlusterArbiterPart;

typedef struct KlusterArbiter
{
	char *table;		/* with the index, if MySQL would not choose it */
	StringInfoData key; /* WHERE ... of the row at hand */

	/* To search many rows at once. `columns` is NULL if that is impossible. */
	char *columns;		   /* "`a`,`b`" */
	char *index;		   /* their key in MySQL, not quoted */
	StringInfoData values; /* of the row at hand: "(1,'x')" */

	/* The rows are found by one of these. */
	KlusterArbiterPart *parts; /* columns and expressions */
	IndexInfo *info;
	KlusterIndexWriter *digest;
	KlusterConflictCheck *check;
} KlusterArbiter;

extern KlusterArbiter *kluster_begin_arbiter(const KlusterModify *modify, Oid index);

/*
 * Sets the condition for stored rows with the same key; false if no row can conflict with this one. With a `check`, the row is locked and
 * named by its identity, and the result is false if there is none now.
 */
extern bool kluster_make_key(KlusterModify *modify, KlusterArbiter *arbiter, TupleTableSlot *row);

#endif
