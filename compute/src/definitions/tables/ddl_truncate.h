/*
 * ddl_truncate.h: TRUNCATE. A large table is put aside and replaced by an empty one (ddl_swap.h), which takes the same time at any
 * size. Deleting the rows of a small table is faster than that, and needs no DDL (truncate.h).
 */
#ifndef KLUSTER_DDL_TRUNCATE_H
#define KLUSTER_DDL_TRUNCATE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

extern void kluster_truncate(List *relations, DropBehavior behavior, bool restart_sequences);

#endif
