/*
 * index_rows.h: reads the rows of a table in batches, computes their index columns, and stores these on the shards.
 *
 * The statements run outside of the transaction. They change no visible column, and fire no trigger of PostgreSQL.
 */
#ifndef KLUSTER_INDEX_ROWS_H
#define KLUSTER_INDEX_ROWS_H

#include "postgres.h"

#include "definitions/indexes/fill_lanes.h"
#include "definitions/rewrite/rewrite_plan.h"

typedef struct KlusterIndexRows
{
	KlusterRewrite *table; /* its key, and the sources of the columns as fields */
	const List *columns;   /* of KlusterIndexColumn */
	bool compares;		   /* otherwise a row differs unless a new column has its entry already */
	bool sees_own_rows;	   /* reads within the transaction */
	KlusterLanes *lanes;   /* NULL: rows are stored at once */
} KlusterIndexRows;

typedef struct KlusterIndexRow
{
	List *key;		/* MySQL literals */
	char **entries; /* a MySQL literal for each column */
	bool *differs;	/* from what the shard has */
	bool *is_missing;
} KlusterIndexRow;

extern KlusterIndexRows *kluster_begin_index_rows(KlusterTableShape *shape, const List *columns);

/*
 * The KlusterIndexRows of a query, in the current memory context. `index`: the one that MySQL must use. `rest`: what follows WHERE,
 * for the alias `t`.
 */
extern List *kluster_read_index_rows(const KlusterIndexRows *rows, const char *index, const char *rest);

/* The next batch in the order of the key. `condition`: on the rows. `after`: a key, or NIL at first. */
extern List *kluster_next_index_rows(const KlusterIndexRows *rows, const char *index, const char *condition,
									 const List *after);

/* A batch with fewer rows is the last one. */
#define KLUSTER_INDEX_BATCH_ROWS 1000

/* Stores the entries of the rows, which are in the order of the key, on all shards of the table. */
extern void kluster_store_index_rows(const KlusterIndexRows *rows, const List *computed);

/* Does a new column give the existing rows the entry for "outside of the predicate"? Then these need no update. */
extern bool kluster_begins_outside(const KlusterIndexColumn *column);

/* Fills new columns of a table that nobody can write to. */
extern void kluster_fill_index_columns(KlusterTableShape *shape, const List *columns);

#endif
