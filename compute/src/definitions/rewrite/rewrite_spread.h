/*
 * rewrite_spread.h: rewrites whose rows go to other tables: from a table or its hash partitions into other partitions, into one
 * table, or into its mirrors.
 *
 * Each source of a KlusterSpread is followed and compared like any table, but its rows can be in all copies. If there are several
 * sources, a row of a copy has the position of its source beside its former key: two sources can have the same hidden key, and the
 * same primary key at different moments. These functions stand for those of rewrite_copy.h, and take a source.
 */
#ifndef KLUSTER_REWRITE_SPREAD_H
#define KLUSTER_REWRITE_SPREAD_H

#include "postgres.h"

#include "definitions/rewrite/rewrite_copy.h"

/* Call it before a copy that replaces no table is created. */
extern void kluster_make_room_for_copy(const KlusterRewrite *copy);

/* From all of them, because a key need not tell where its row was. */
extern void kluster_delete_from_copies(const KlusterRewrite *rewrite, const KlusterRows *rows);

extern void
kluster_insert_into_copies(const KlusterRewrite *rewrite, const KlusterRows *rows, KlusterWritten *written);

/* The kluster_key_row() of the rows that are missing in the copies, have other values, or are there too often. */
extern List *kluster_compare_copies(const KlusterRewrite *rewrite, const KlusterRows *rows);

/* The shards that get the rows of any rewrite. */
extern List *kluster_written_shards(const KlusterRewrite *rewrite);

#endif
