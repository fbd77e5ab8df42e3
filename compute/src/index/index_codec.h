/*
 * index_codec.h: what an index column contains for a row, and which contents a search must look at.
 *
 * A search may find too many rows, and never too few: the compute node checks them again. The contents are stored on the shards,
 * so their format never changes.
 */
#ifndef KLUSTER_INDEX_CODEC_H
#define KLUSTER_INDEX_CODEC_H

#include "postgres.h"

#include "access/skey.h"
#include "lib/stringinfo.h"

#include "index/index_definition.h"
#include "remote/connection.h"

typedef enum KlusterIndexKind
{
	KLUSTER_SORT_KEY, /* B-tree and hash: bytes that are equal for equal values, and in their order */
	KLUSTER_SPAN,	  /* ranges: bytes that both ends have in common */
	KLUSTER_TERMS,	  /* GIN: a JSON array of numbers, for a multi-valued index */
	KLUSTER_DIGEST,	  /* unique keys: equal only for equal values; NULL for a row that conflicts with none */
	KLUSTER_INDEX_KINDS
} KlusterIndexKind;

/*
 * A sort key of up to KLUSTER_ORDERED_BYTES is complete. A longer one is cut there, and continues with a hash. So rows whose keys are
 * longer, and begin alike, are next to each other but not in order.
 */
#define KLUSTER_ORDERED_BYTES 256
#define KLUSTER_KEY_BYTES 272

#define KLUSTER_DIGEST_BYTES 32

typedef struct KlusterIndexCodec KlusterIndexCodec;

/* Can a column of this kind serve the index? Of the first three, at most one can. */
extern bool kluster_can_encode(const KlusterIndexDefinition *definition, KlusterIndexKind kind);

/* Do sort keys have the order of this part? Otherwise they only find equal values. */
extern bool kluster_has_ordered_part(const KlusterIndexDefinition *definition, int position);

/* Does the column narrow a search down that compares this part by an operator of its family? */
extern bool kluster_can_search(const KlusterIndexDefinition *definition, KlusterIndexKind kind, int position,
							   Oid operator);

/* Is among the words of a version if the contents depend on the sort order numbers of an enumeration. */
#define KLUSTER_ENUM_VERSION "enum"

/*
 * Names what the contents depend on besides the values, such as the version of a collation; "" if nothing. Servers with the same text
 * compute the same contents. It has only letters, digits, dots, hyphens and blanks.
 */
extern char *kluster_codec_version(const KlusterIndexDefinition *definition, KlusterIndexKind kind);

/* In the current memory context. The functions below leave garbage in theirs. */
extern KlusterIndexCodec *
kluster_index_codec(const KlusterIndexDefinition *definition, KlusterIndexKind kind);

/* Appends the MySQL literal for a row with these values of the parts. `values` is NULL if the row fails the predicate. */
extern void
kluster_append_entry(StringInfo out, KlusterIndexCodec *codec, const Datum *values, const bool *nulls);

/*
 * Appends a MySQL condition on `column` (quoted, perhaps with an alias) that the column's index serves. It holds for all computed rows
 * that satisfy the predicate and the keys, and says nothing about those that are not computed. Not for digests.
 *
 * The keys are as PostgreSQL gives them to an access method, in any order and possibly none: sk_attno, sk_strategy, sk_subtype,
 * sk_collation and sk_argument, with SK_ISNULL, SK_SEARCHNULL, SK_SEARCHNOTNULL, SK_SEARCHARRAY (for every kind) and SK_ROW_HEADER.
 */
extern void kluster_append_search(StringInfo out, KlusterIndexCodec *codec, const char *column,
								  const ScanKeyData *keys, int count);

/* Appends the condition for the rows that are not computed, which the same index serves. Not for digests. */
extern void kluster_append_missing(StringInfo out, KlusterIndexKind kind, const char *column);

/* Appends the condition for the rows of both functions above, as one search of the column's index. */
extern void kluster_append_lookup(StringInfo out, KlusterIndexCodec *codec, const char *column,
								  const ScanKeyData *keys, int count);

/*
 * Lets searches that need several terms ask the shard which one is the rarest. Without it, or with NULL for the connection, the rows of
 * the first one are read. `table` and `column`: quoted, without an alias.
 */
extern void kluster_estimate_on(KlusterIndexCodec *codec, KlusterConnection *connection, const char *table,
								const char *column);

/* The average bytes of the indexed columns. If they are many, the first search for terms asks whether it had better read the table. */
extern void kluster_note_width(KlusterIndexCodec *codec, int bytes);

/* Would a search since then have asked, but had no connection? */
extern bool kluster_lacks_estimate(const KlusterIndexCodec *codec);

/* Is this the entry of such a row, as a shard returns it? Terms can be right although they differ from those of a new row. */
extern bool kluster_is_right_entry(KlusterIndexCodec *codec, const char *stored, Size length,
								   const Datum *values, const bool *nulls);

/* How many indexes of a table share the room for terms in a row. */
extern int kluster_count_term_indexes(Relation table);

/* The MySQL literal for a row that is not computed. */
extern const char *kluster_missing_entry(KlusterIndexKind kind);

/* The definition of such a column behind its name, for CREATE TABLE. Its default means "not computed". */
extern const char *kluster_index_column_type(KlusterIndexKind kind);

/* What stands in the brackets of its index. `column`: quoted. */
extern char *kluster_index_column_key(KlusterIndexKind kind, const char *column);

#endif
