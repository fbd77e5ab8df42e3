/*
 * foreign_key_entry.h: the entries of foreign keys in PostgreSQL's catalogs.
 */
#ifndef KLUSTER_FOREIGN_KEY_ENTRY_H
#define KLUSTER_FOREIGN_KEY_ENTRY_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/pg_list.h"
#include "utils/relcache.h"

typedef struct KlusterForeignKeyEntry
{
	Oid constraint; /* this and `relid` are not needed to create an entry */
	Oid relid;
	char *name;
	Oid parent; /* the entry for the partitioned table, if one of the two tables is a partition */
	Oid referenced;
	Oid index; /* the key of the referenced table */
	int count;
	AttrNumber columns[INDEX_MAX_KEYS];
	AttrNumber referenced_columns[INDEX_MAX_KEYS];
	Oid between[INDEX_MAX_KEYS]; /* operators: referenced = referencing, ... */
	Oid among_referenced[INDEX_MAX_KEYS];
	Oid among_own[INDEX_MAX_KEYS];
	int set_count; /* columns that ON DELETE sets; 0: all */
	AttrNumber set_columns[INDEX_MAX_KEYS];
	char match;		/* FKCONSTR_MATCH_* */
	char on_update; /* FKCONSTR_ACTION_* */
	char on_delete;
	bool deferrable;
	bool deferred;
	bool not_valid; /* the rows that existed before it have not been checked */
} KlusterForeignKeyEntry;

extern KlusterForeignKeyEntry *kluster_read_foreign_key_entry(Oid constraint);

/* Creates the entry of a foreign key of this table. Returns the constraint. */
extern Oid kluster_create_foreign_key_entry(Relation relation, const KlusterForeignKeyEntry *entry);

/*
 * Is it the additional entry for a partition of the referenced table? As in PostgreSQL, it belongs to the same referencing
 * table as its parent.
 */
extern bool kluster_is_for_referenced_partition(const KlusterForeignKeyEntry *entry);

/* Is it the copy that a partition of the referencing table has? */
extern bool kluster_is_inherited_entry(const KlusterForeignKeyEntry *entry);

/* The entries that have this one as their parent, as OIDs. */
extern List *kluster_entries_below(Oid constraint);

/* Changes when the foreign key is checked, also for all partitions. */
extern void kluster_set_foreign_key_timing(Oid constraint, bool deferrable, bool deferred);

/* The name that PostgreSQL would choose; `columns`: their names. */
extern char *kluster_choose_foreign_key_name(Relation relation, const List *columns);

#endif
