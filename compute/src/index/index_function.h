/*
 * index_function.h: sessions keep the expressions of an index with the bodies of its SQL functions in them. A repair of the index is no DDL, so
 * they must drop the former body when the function is replaced.
 */
#ifndef KLUSTER_INDEX_FUNCTION_H
#define KLUSTER_INDEX_FUNCTION_H

#include "postgres.h"

extern void kluster_invalidate_indexes_with(Oid function);

#endif
