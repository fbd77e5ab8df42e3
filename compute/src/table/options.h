/*
 * options.h: what the options of a foreign table say.
 *
 * Table:  shard            the id of its shard, or 'all' for a mirrored table
 *         remote_database  its MySQL database; default: <database>_$$_<schema>
 *         remote_table     its MySQL table; default: its name
 *         row_column       a hidden auto-increment column of the MySQL table
 *                          that identifies rows, for a table without primary key
 *         managed 'true'   the table in MySQL was made by CREATE TABLE, and is
 *                          changed and dropped with it
 *         stamps           which hidden parts it has for row locks (row_stamps.h)
 * Column: remote_column    its MySQL column; default: its name
 *         key 'true'       it belongs to the primary key
 *         overflow, overflow_column   where its long values are (keys/overflow.h)
 *
 * The primary key that the catalogs know (ddl_index.h) goes before these options,
 * and a managed table without one has the row_column kluster_row_id.
 * A table with neither key columns nor a row_column identifies a row by all of
 * its columns.
 */
#ifndef KLUSTER_OPTIONS_H
#define KLUSTER_OPTIONS_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/bitmapset.h"
#include "nodes/parsenodes.h"

/* Instead of a shard's id: any shard, or all shards. */
#define KLUSTER_ALL_SHARDS 0

typedef struct KlusterTable
{
	uint32 shard; /* KLUSTER_ALL_SHARDS: mirrored */
	char *database;
	char *table;
	char *row_column;  /* NULL: none */
	bool has_stamps;   /* both columns of row_stamps.h ... */
	bool has_key_lock; /* ... and also its index */
} KlusterTable;

/*
 * Raises an error unless a foreign table (`catalog`: pg_foreign_table) or a column (pg_attribute) can have
 * this option with this value.
 */
extern void kluster_check_option(DefElem *element, Oid catalog);

/* Reads the options; raises an error if they are missing or wrong. */
extern KlusterTable *kluster_table(Oid relation);

/* Its `shard`, without a lock; false if it has none, or has just been dropped. */
extern bool kluster_peek_at_shard(Oid relation, uint32 *shard);

/* NULL if the column does not have the option. */
extern char *kluster_column_option(Oid relation, AttrNumber attribute, const char *name);

/* Changes only the catalogs of this compute node. `text`: NULL removes the option. */
extern void kluster_set_column_option(Oid relation, AttrNumber attribute, const char *name, const char *text);

/* The same for an option of the table. */
extern void kluster_set_table_option(Oid relation, const char *name, const char *text);

/* The name of a column in MySQL. */
extern char *kluster_column_name(Oid relation, AttrNumber attribute);

/* Attribute numbers of the primary key's columns, without an offset. */
extern Bitmapset *kluster_key_columns(Oid relation);

#endif
