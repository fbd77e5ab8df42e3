/*
 * index_values.h: the values of a row in a unique index, also of its expressions.
 */
#ifndef KLUSTER_INDEX_VALUES_H
#define KLUSTER_INDEX_VALUES_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/execnodes.h"
#include "utils/relcache.h"

/* `estate` evaluates the expressions in the memory of the present row. */
extern void
kluster_index_values(IndexInfo *info, TupleTableSlot *row, EState *estate, Datum *values, bool *nulls);

/* The same for a single row, from which an error is made. */
extern void kluster_values_for_error(Relation index, TupleTableSlot *row, Datum *values, bool *nulls);

/* The type of the value, which the index may store in another form. */
extern void
kluster_index_value_type(Relation relation, Relation index, int position, Oid *type, int32 *modifier);

#endif
