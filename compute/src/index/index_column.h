/*
 * index_column.h: invisible columns, by which a shard serves the indexes that MySQL cannot have itself.
 *
 * Whoever writes a row on a compute node also computes its index columns (index_writer.h), with PostgreSQL's own functions. The shard has
 * an index of the same name on each of them. They travel with their rows through replication, moves and backups.
 *
 * A row that another program has inserted is "not computed". Every search also reads such rows.
 *
 * The catalogs name the columns in an option of the index's first attribute, which no dump shows. An index without this option was
 * created by an earlier version, or while a compute node had one.
 */
#ifndef KLUSTER_INDEX_COLUMN_H
#define KLUSTER_INDEX_COLUMN_H

#include "postgres.h"

#include "index/index_codec.h"

typedef struct KlusterIndexColumn
{
	Oid index;
	KlusterIndexKind kind;
	char *name;	   /* of the column, and of its index on the shard */
	char *version; /* kluster_column_version() of the stored contents */

	/* This server computes the same contents. Otherwise it does not search them, and its rows are not computed. */
	bool is_current;
	KlusterIndexDefinition *definition;
} KlusterIndexColumn;

/* Those of all indexes of a table, in the current memory context. Cheap if there are none. */
extern List *kluster_index_columns(Relation table);

/* Those of one index. */
extern List *kluster_index_columns_of(Relation index);

/* NULL if the index has none of this kind. */
extern KlusterIndexColumn *kluster_index_column(Relation index, KlusterIndexKind kind);

/* Those whose contents depend on one of these columns of the table. */
extern List *kluster_index_columns_on(Relation table, const Bitmapset *columns);

/* Needs no lock; false for an index that has just been dropped. */
extern bool kluster_has_index_columns(Oid index);

/* The one with this name; NULL if the list has none. */
extern KlusterIndexColumn *kluster_named_index_column(const List *columns, const char *name);

/* Those of `columns` whose names are not in `others`. */
extern List *kluster_other_index_columns(const List *columns, const List *others);

/* Does the index lack the option? */
extern bool kluster_is_earlier_index(Oid index);

/* A new column with a name that is made from `number`. */
extern KlusterIndexColumn *kluster_make_index_column(Oid index, KlusterIndexDefinition *definition,
													 KlusterIndexKind kind, uint32 number);

/* The value of the option for a list of columns. */
extern char *kluster_index_option(const List *columns);

/* Changes only the catalogs of this compute node. */
extern void kluster_set_index_option(Oid index, const char *option);

/* The same for a word in the versions of an index's columns, if they have it. */
extern void kluster_replace_in_versions(Oid index, const char *word, const char *replacement);

#endif
