/*
 * index_writer.h: computes the index columns of rows (index_column.h).
 */
#ifndef KLUSTER_INDEX_WRITER_H
#define KLUSTER_INDEX_WRITER_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/execnodes.h"

#include "index/index_column.h"

typedef struct KlusterIndexWriter KlusterIndexWriter;

/* In the memory of `estate`. */
extern KlusterIndexWriter *kluster_begin_index_writer(const KlusterIndexColumn *column, EState *estate);

/*
 * Appends the MySQL literal of the column for a row, which must have the values of the definition's sources. Leaves garbage in the
 * current memory context.
 */
extern void kluster_append_index_entry(StringInfo out, KlusterIndexWriter *writer, TupleTableSlot *row);

/* Is it what a shard should return for the row? Only for a current column. */
extern bool
kluster_has_right_entry(KlusterIndexWriter *writer, TupleTableSlot *row, const char *stored, Size length);

#endif
