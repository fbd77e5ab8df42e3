/*
 * changed_tables.h: the tables whose rows a branch may have changed.
 */
#ifndef KLUSTER_CHANGED_TABLES_H
#define KLUSTER_CHANGED_TABLES_H

#include "postgres.h"

#include "nodes/bitmapset.h"

#include "definitions/atomic/shard_tables.h"
#include "remote/connections/footprint.h"
#include "write/sending/change_text.h"

typedef struct KlusterChangedTable
{
	char *text;		   /* "`database`.`table`" */
	List *columns;	   /* of KlusterStoredColumn; NIL: its rows are not saved */
	Bitmapset *levels; /* of the subtransactions that have changed it */
	List *changes;	   /* of KlusterSentChange */
	bool inserts;
	bool deletes;
	List *assigned; /* columns */
	bool assigns_any;
	char *keys;		/* the temporary table of changed_keys.h */
	List *new_keys; /* conditions for rows whose keys no text has */
} KlusterChangedTable;

typedef struct KlusterBranchChanges
{
	KlusterConnection *branch;
	uint32 shard;
	List *links;  /* all of the shard */
	List *tables; /* of KlusterChangedTable */
	Bitmapset *levels;
} KlusterBranchChanges;

extern KlusterBranchChanges *kluster_branch_changes(KlusterConnection *branch);

/* NULL if it is unchanged. */
extern KlusterChangedTable *kluster_changed_table(const KlusterBranchChanges *changes, const char *text);

/* May the branch have assigned one of the columns? */
extern bool kluster_assigns(const KlusterChangedTable *table, const List *columns);

/* The parts of an UPDATE or DELETE; NULL unless its text was kept, and its rows depend on no other table. */
extern KlusterChangeText *kluster_parts_of(const KlusterSentChange *change);

/* A column on the left side of an assignment, without the alias of its table. */
extern char *kluster_target_column(char *target);

/* A table that a user has mapped, for whose changes MySQL may have run actions of foreign keys; NULL: none. */
extern const char *kluster_cause_of_actions(const KlusterBranchChanges *changes);

#endif
