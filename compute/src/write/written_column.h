/*
 * written_column.h: which MySQL columns are written for some columns of a table, and with which literals.
 *
 * A column is stored under its own name, in its layer (layer.h) or in the pack (pack.h). Derived columns are invisible, and are computed from other columns
 * of the row (index_column.h, overflow.h). Everything that writes rows asks here, so that none of them is left behind.
 */
#ifndef KLUSTER_WRITTEN_COLUMN_H
#define KLUSTER_WRITTEN_COLUMN_H

#include "postgres.h"

#include "index/index_writer.h"
#include "types/value.h"

typedef struct KlusterWrittenColumn
{
	char *name;				  /* in MySQL, without quotes */
	AttrNumber attribute;	  /* 0: it is derived, or the pack */
	const Bitmapset *sources; /* the attribute numbers on which its contents depend */
	KlusterCodec *codec;
	KlusterIndexWriter *writer;
	List *packed;	/* the KlusterWrittenColumns within the pack */
	bool is_update; /* of the pack */
} KlusterWrittenColumn;

/* For an INSERT: the columns of the table in their order, and then all derived ones. In the current memory context. */
extern List *kluster_inserted_columns(Relation relation, EState *estate);

/* The same for an UPDATE that assigns these attribute numbers. */
extern List *kluster_updated_columns(Relation relation, const Bitmapset *assigned, EState *estate);

/* Only the derived ones of these. */
extern List *kluster_derived_columns(Relation relation, const Bitmapset *assigned, EState *estate);

/* The attribute numbers of the columns that these store themselves. */
extern Bitmapset *kluster_stored_attributes(const List *columns);

/* Appends the literal for a row, which must have the values of the sources. Leaves garbage in the current memory context. */
extern void kluster_append_written(StringInfo out, const KlusterWrittenColumn *column, TupleTableSlot *row);

/* The same as an item behind SET. */
extern void
kluster_append_assignment(StringInfo out, const KlusterWrittenColumn *column, TupleTableSlot *row);

#endif
