/*
 * index_guard.h: the errors with which an index refuses a row, as far as no index column raises them.
 *
 * An index without such columns is not computed at all. And functions that are inlined (index_parts.h) are never called, so nothing
 * would check the privilege for them.
 */
#ifndef KLUSTER_INDEX_GUARD_H
#define KLUSTER_INDEX_GUARD_H

#include "postgres.h"

#include "nodes/execnodes.h"

/* For the indexes of the table that need one, in the current memory context. */
extern List *kluster_index_guards(Relation relation);

/* Do they compute something from these attribute numbers (NULL: any)? `or_calls`: a check of privileges counts too. */
extern bool kluster_guards_need_rows(const List *guards, const Bitmapset *columns, bool or_calls);

/* For a stored row. `changed`: attribute numbers; NULL for a new row. */
extern void
kluster_pass_guards(const List *guards, TupleTableSlot *row, const Bitmapset *changed, EState *estate);

/* For the rows that a new index finds: a condition that is false or raises their error. NULL: nothing has to be computed. */
extern Expr *kluster_guard_condition(Oid index);

/* Can this part of an index raise an error? A walker. */
extern bool kluster_entry_can_fail(Node *node, void *context);

#endif
