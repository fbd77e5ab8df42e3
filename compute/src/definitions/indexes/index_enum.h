/*
 * index_enum.h: sort keys contain the sort order numbers of enumerations.
 *
 * ALTER TYPE ... ADD VALUE takes a number between two others. If there is none left, PostgreSQL numbers all values anew. The
 * indexes with enumerations are outdated then, as after a new version of a collation.
 */
#ifndef KLUSTER_INDEX_ENUM_H
#define KLUSTER_INDEX_ENUM_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Call it before the statement, and pass the result on to the next function afterwards. */
extern List *kluster_enum_numbers(const AlterEnumStmt *statement);

extern void kluster_outdate_if_renumbered(const List *numbers);

#endif
