/*
 * sibling_column.h: columns for expressions that replace another column of a query.
 */
#ifndef KLUSTER_SIBLING_COLUMN_H
#define KLUSTER_SIBLING_COLUMN_H

#include "postgres.h"

#include "nodes/primnodes.h"

/* Another column of the same row, which has the type oid. Outer joins make it NULL whenever they do so with `column`. */
extern Var *kluster_sibling_oid(const Var *column, AttrNumber number);

#endif
