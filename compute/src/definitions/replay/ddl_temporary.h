/*
 * ddl_temporary.h: temporary objects, which other compute nodes do not have.
 *
 * A statement about them is not logged. A statement that is logged must not need them, or no other node could apply it.
 */
#ifndef KLUSTER_DDL_TEMPORARY_H
#define KLUSTER_DDL_TEMPORARY_H

#include "postgres.h"

#include "catalog/objectaddress.h"
#include "nodes/parsenodes.h"

extern bool kluster_is_temporary_relation(const RangeVar *name);

/* Does the statement concern only temporary objects? Raises an error if it concerns others as well. */
extern bool kluster_is_temporary(Node *statement);

/* Before a logged statement: raises an error if it copies from a temporary object what the log cannot say (ddl_text.h). */
extern void kluster_check_temporary_sources(Node *statement);

/* After a logged statement: raises an error if a permanent object depends on a temporary one. */
extern void kluster_check_temporary_dependents(void);

/* The same for the constants of an object that the statement has created or changed (named_in_constants.h). */
extern void kluster_check_temporary_constants(bool is_new_aggregate, ObjectAddress definition);

#endif
