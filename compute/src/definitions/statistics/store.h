/*
 * store.h: the statistics and the counts of changed rows on the metadata server.
 *
 * A table is known by the name of its database and by kluster_name_hash(). Functions without a database mean the current one.
 */
#ifndef KLUSTER_STATISTICS_STORE_H
#define KLUSTER_STATISTICS_STORE_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "nodes/pg_list.h"

typedef struct KlusterStoredTable
{
	uint64 name;
	int64 changes; /* since the last sample */
	int64 version; /* a random number for each publication; 0: there is none */
} KlusterStoredTable;

typedef struct KlusterStoredDatabase
{
	char *name;
	int64 publications;
} KlusterStoredDatabase;

/* An earlier manager has not created the tables. */
extern bool kluster_can_store_statistics(void);

/* Adds the changes of each KlusterStoredTable, and replaces them by the sums. */
extern void kluster_add_stored_changes(const char *database, List *tables);

/* Those with publications. */
extern List *kluster_stored_databases(void);

extern List *kluster_stored_tables(void);
extern KlusterStoredTable kluster_stored_table(uint64 name);

/* NULL if this is not the current version any more. */
extern StringInfo kluster_stored_content(const KlusterStoredTable *table);

/* `table`: with the changes that the sample has seen. Returns the new version. */
extern int64 kluster_store_content(const KlusterStoredTable *table, const StringInfoData *content);

/* `tables`: of KlusterStoredTable. */
extern void kluster_delete_stored_tables(List *tables);
extern void kluster_delete_stored_database(const char *database);

/* The right to take a sample of a table; false if another process has it. It ends with the connection at the latest. */
extern bool kluster_claim_sample(uint64 name);
extern void kluster_end_sample_claim(uint64 name);

#endif
