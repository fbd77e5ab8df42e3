/*
 * shard_tables.h: tables and foreign keys as a shard has them now.
 *
 * The catalogs cannot tell this while a statement is running: they are changed first, and a dropped table stays on its shard
 * until the commit. All names of columns are quoted.
 */
#ifndef KLUSTER_SHARD_TABLES_H
#define KLUSTER_SHARD_TABLES_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "remote/connections/state.h"

typedef struct KlusterStoredColumn
{
	char *name;
	char *type; /* with its collation */
	bool is_key;
	bool counts; /* AUTO_INCREMENT */
} KlusterStoredColumn;

/* A foreign key of the shard. Tables are named as "`database`.`table`". */
typedef struct KlusterLink
{
	char *name;
	char *child;
	char *parent;
	bool deletes;		 /* ON DELETE CASCADE */
	bool sets_on_delete; /* another action */
	bool sets_on_update;
	List *columns; /* of the child; NIL before kluster_read_link_columns() */
	List *referenced;
} KlusterLink;

/* The two names in "`database`.`table`". */
extern void kluster_split_table_text(const char *text, char **database, char **table);

/* The columns that are not generated, as KlusterStoredColumn. */
extern List *kluster_stored_columns(uint32 shard, const char *table);

extern List *kluster_shard_links(uint32 shard);
extern void kluster_read_link_columns(uint32 shard, KlusterLink *link);

extern bool kluster_has_action(const KlusterLink *link);

/* Lists of names, as C strings. */
extern bool kluster_has_name(const List *names, const char *name);
extern List *kluster_add_name(List *names, char *name);

/* Would DDL on one of these tables wait for a metadata lock of the branch? */
extern bool kluster_branch_blocks(KlusterConnection *branch, const List *tables);

#endif
