/*
 * rewrite_copy.h: the copy of a table on its shards.
 *
 * Its rows are written outside of the transaction, in statements that commit at once. So they need no undo log on the shard, and
 * replicas apply them meanwhile. A rollback drops the copy.
 */
#ifndef KLUSTER_REWRITE_COPY_H
#define KLUSTER_REWRITE_COPY_H

#include "postgres.h"

#include "definitions/rewrite/rewrite_key.h"
#include "definitions/rewrite/rewrite_plan.h"
#include "remote/connection.h"

typedef struct KlusterWritten
{
	uint64 rows;
	uint64 bytes;
	bool is_writing; /* so an error is about the rows of the copy, and does not come from an expression */
} KlusterWritten;

/* Creates the empty copy of one of kluster_copies_of(). */
extern void kluster_create_copy(KlusterRewrite *rewrite);

extern void kluster_delete_from_copy(const KlusterRewrite *rewrite, const KlusterRows *rows);

/* The fields as a list for SELECT. */
extern char *kluster_fields_text(const KlusterRewrite *rewrite);

/* The fields of the rows, as the table has them now. */
extern KlusterResult *kluster_read_rows(const KlusterRewrite *rewrite, const KlusterRows *rows);

/* Begins a text with the INSERT for the copy, up to its first row. */
extern void kluster_begin_copy_insert(StringInfo sql, const KlusterRewrite *rewrite);

/* Computes the rows of the copy from those that the table has now. */
extern void
kluster_insert_into_copy(const KlusterRewrite *rewrite, const KlusterRows *rows, KlusterWritten *written);

/* The table for whose copy a shard has refused rows with this message. */
extern Oid kluster_refusing_table(const KlusterRewrite *rewrite, const char *message);

/* InnoDB has computed its statistics at the first rows. Until it does so again, MySQL would prefer scans to the indexes. */
extern void kluster_analyze_copy(const KlusterRewrite *rewrite);

/* Removes what the copy has needed only while it was filled. */
extern void kluster_finish_copy(const KlusterRewrite *rewrite, uint32 shard);

#endif
