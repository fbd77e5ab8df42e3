/*
 * later_tables.h: tables that a function locks only after its statement has taken its snapshots.
 *
 * Such a table may have been altered, rebuilt or moved in between, or have had uncommitted rows (hidden_tables.h). The snapshots cannot serve it then.
 */
#ifndef KLUSTER_LATER_TABLES_H
#define KLUSTER_LATER_TABLES_H

#include "postgres.h"

#include "nodes/execnodes.h"

typedef struct KlusterLaterTables KlusterLaterTables;

/* Call it just before the snapshots are taken. In the memory of the query. */
extern KlusterLaterTables *kluster_watch_later_tables(const EState *estate);

/* Call it just after that. */
extern void kluster_note_hidden_tables(KlusterLaterTables *tables);

/* For locked tables of a shard that has a snapshot. */
extern bool kluster_are_as_in_snapshots(KlusterLaterTables *tables, uint32 shard, const List *relids);

#endif
