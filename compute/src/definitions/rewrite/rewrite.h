/*
 * rewrite.h: an ALTER TABLE that changes every row, such as a new type or a new column with a volatile default.
 *
 * The statement fills a copy with the new definition (rewrite_copy.h), which then takes the place of the table (ddl_swap.h). The
 * former table stays untouched until the commit, so a rollback is exact and takes a moment.
 *
 * 1. The copy is created.
 * 2. The table is put aside. This also stops programs that write to the shard directly.
 * 3. The copy is filled.
 * 4. The copy gets the name of the table.
 *
 * In rewrite_online.h, the copy is created and filled before the statement locks the table. Step 3 then copies only the last changes.
 */
#ifndef KLUSTER_REWRITE_H
#define KLUSTER_REWRITE_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "table/table_shape.h"

/*
 * Rewrites the tables of an ALTER TABLE that need it. Call it when the catalogs are changed, and the shards not yet. `known`:
 * their KlusterKnown, which gets what the rewrite has checked.
 */
extern void kluster_rewrite_tables(const List *known);

/* The same for all changed tables that cannot keep their layers (ddl_layer.h) or their stand-ins (ddl_overflow.h), as after CREATE UNIQUE INDEX. */
extern void kluster_rewrite_outgrown_tables(void);

/* Call it after the rewrites of a statement: sends a notice if the shards are left with a long build (long_build.h). */
extern void kluster_announce_long_builds(void);

/*
 * Takes the rows of a table into other MySQL tables (rewrite_spread.h). `former`: the shapes of the table or of its parts before the
 * statement. `tables`: the OIDs of its new hash partitions by remainder, or its own if it has none. They are only in the catalogs so
 * far, and no shard enforces their foreign keys.
 */
extern void kluster_spread_table(Oid relid, const List *former, const List *tables);

#endif
