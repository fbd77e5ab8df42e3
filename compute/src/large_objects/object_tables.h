/*
 * object_tables.h: the tables in which the shards store the large objects of a database.
 *
 * They are ordinary sharded tables, so transactions, moves, backups and standbys treat them like all others. The first large object
 * creates them through the DDL log. They belong to the extension, so dumps have large objects instead.
 *
 * kluster.large_objects has a row for each object. Each change of the contents locks this row, and gives it another version.
 * kluster.large_object_pages has the same rows as pg_largeobject would.
 */
#ifndef KLUSTER_OBJECT_TABLES_H
#define KLUSTER_OBJECT_TABLES_H

#include "postgres.h"

#include "nodes/pg_list.h"

#define KLUSTER_OBJECTS_NAME "large_objects"
#define KLUSTER_OBJECTS "kluster." KLUSTER_OBJECTS_NAME
#define KLUSTER_OBJECT_PAGES "kluster.large_object_pages"
#define KLUSTER_OBJECT_IDS_NAME "large_object_ids"
#define KLUSTER_OBJECT_IDS "kluster." KLUSTER_OBJECT_IDS_NAME

/* A snapshot from before the first object cannot read the tables, and need not. */
#define KLUSTER_SEES_OBJECT_TABLES \
	"EXISTS (SELECT FROM pg_sequence WHERE seqrelid = '" KLUSTER_OBJECT_IDS "'::regclass)"

/* False where PostgreSQL keeps them itself: outside of a cluster, with kluster.local_ddl, and for entries of the log. */
extern bool kluster_shares_objects(void);

extern bool kluster_has_object_tables(void);
extern void kluster_provide_object_tables(void);

/*
 * Runs a statement as the extension's owner. `bytes`: its parameter; NULL: none. Returns the rows as arrays of pointers: to the
 * value of a bytea, to the text of other types, or NULL.
 */
extern List *kluster_object_rows(const char *sql, const bytea *bytes);

/* The first value of the first row; 0 if there is none. */
extern int64 kluster_object_number(const char *sql);

/* A literal of PostgreSQL; NULL gives NULL. */
extern const char *kluster_object_literal(const char *text);

#endif
