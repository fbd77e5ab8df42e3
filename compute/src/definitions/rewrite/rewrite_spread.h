/*
 * rewrite_spread.h: a rewrite whose rows go to other shards: into the hash partitions of the table, or into its mirrors.
 *
 * Such a rewrite only reads. Each of its `copies` is a rewrite with the same table and fields, which has the shape and the shards of
 * one new table. These functions stand for those of rewrite_copy.h.
 */
#ifndef KLUSTER_REWRITE_SPREAD_H
#define KLUSTER_REWRITE_SPREAD_H

#include "postgres.h"

#include "definitions/rewrite/rewrite_copy.h"

extern void kluster_create_copies(const KlusterRewrite *rewrite);

/* From all of them, because a key need not tell where its row was. */
extern void kluster_delete_from_copies(const KlusterRewrite *rewrite, const KlusterRows *rows);

extern void
kluster_insert_into_copies(const KlusterRewrite *rewrite, const KlusterRows *rows, KlusterWritten *written);

/* The kluster_key_row() of the rows that are missing in the copies, have other values, or are there too often. */
extern List *kluster_compare_copies(const KlusterRewrite *rewrite, const KlusterRows *rows);

/* Gives the copies their names. The table is aside. */
extern void kluster_put_copies_in_place(const KlusterRewrite *rewrite);

/* The shards that get the rows of any rewrite. */
extern List *kluster_written_shards(const KlusterRewrite *rewrite);

#endif
