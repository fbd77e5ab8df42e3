/*
 * inserted_keys.h: collects the values of foreign keys in rows that are inserted. They are needed when a foreign
 * key refuses rows that it could accept later (unchecked.h).
 */
#ifndef KLUSTER_INSERTED_KEYS_H
#define KLUSTER_INSERTED_KEYS_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/execnodes.h"

/* The place of a value in the text of a statement. */
typedef struct KlusterSpan
{
	int start;
	int end;
} KlusterSpan;

/* A KlusterKeyValues for each foreign key of the table; NIL if none can hold later. A trigger can still defer one. */
extern List *kluster_begin_keys(Oid relid, const EState *estate, bool has_triggers);

/* Adds the values of a row. `spans`: where the text has the value of each column, by attribute number - 1. */
extern void
kluster_add_keys(const List *keys, TupleTableSlot *row, const char *text, const KlusterSpan *spans);

/* Forgets the values, because the rows are stored. */
extern void kluster_clear_keys(const List *keys);

/* The values as bytes, for a change that is deferred, and back. */
extern bytea *kluster_pack_keys(const List *keys);
extern List *kluster_unpack_keys(const bytea *packed);

#endif
