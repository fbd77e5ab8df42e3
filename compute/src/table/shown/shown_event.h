/*
 * shown_event.h: event triggers see sharded tables as ordinary ones.
 */
#ifndef KLUSTER_SHOWN_EVENT_H
#define KLUSTER_SHOWN_EVENT_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* The number of the column object_type, if the entry lists the objects of an event; otherwise 0. */
extern AttrNumber kluster_object_type_column(const RangeTblEntry *entry);

/* The expression that replaces this column. `kind_function`: kluster.shown_kind(). */
extern Node *kluster_shown_object_type(Var *column, Oid kind_function);

/* Call it before a sharded table is dropped. */
extern void kluster_note_dropped_table(Oid relid);

/* Has this transaction dropped such a sharded table? */
extern bool kluster_is_dropped_table(Oid relid);

#endif
