/*
 * store.c: statistics on the metadata server (see store.h).
 *
 * The counts have a table of their own, because the binary log would get the statistics with each change of their row.
 */
#include "postgres.h"

#include "commands/dbcommands.h"
#include "common/pg_prng.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "base/quote.h"
#include "base/wakeup.h"
#include "definitions/statistics/store.h"
#include "read/statistics/activity.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

#define COUNTS "kluster_table_counts"
#define CONTENTS "kluster_statistics"

/* The row with this name counts the publications of its database. */
#define DATABASE_ROW ((uint64) 0)

static char *
own_database(void)
{
	return get_database_name(MyDatabaseId);
}

static char *
rows_of(const char *database)
{
	return psprintf("cluster_id = %u AND db_name = %s", kluster_topology()->cluster_id,
					kluster_literal(database));
}

static char *
names_of(List *tables)
{
	StringInfoData names;
	ListCell *cell;

	initStringInfo(&names);
	foreach(cell, tables)
		appendStringInfo(&names, "%s" UINT64_FORMAT, names.len == 0 ? "" : ", ",
						 ((KlusterStoredTable *) lfirst(cell))->name);
	return names.data;
}

bool
kluster_can_store_statistics(void)
{
	/* The manager grants it after the other one. */
	return kluster_metadata_has(CONTENTS);
}

static void
add_counts(const char *database, List *tables)
{
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	appendStringInfo(&sql, "INSERT INTO %s (cluster_id, name_hash, db_name, counted) VALUES",
					 kluster_metadata_table(COUNTS));
	foreach(cell, tables)
	{
		const KlusterStoredTable *table = lfirst(cell);

		appendStringInfo(&sql, "%s (%u, " UINT64_FORMAT ", %s, " INT64_FORMAT ")",
						 cell == list_head(tables) ? "" : ",", kluster_topology()->cluster_id, table->name,
						 kluster_literal(database), table->changes);
	}
	appendStringInfoString(&sql, " ON DUPLICATE KEY UPDATE counted = GREATEST(counted + VALUES(counted), 0)");
	(void) kluster_metadata_execute(sql.data);
}

static List *
read_tables(const char *database, const char *condition)
{
	List *tables = NIL;
	ListCell *cell;

	foreach(cell, kluster_metadata_rows(
					  psprintf("SELECT name_hash, GREATEST(counted, 0), version FROM %s LEFT JOIN %s"
							   " USING (cluster_id, name_hash, db_name) WHERE %s AND name_hash %s",
							   kluster_metadata_table(COUNTS), kluster_metadata_table(CONTENTS),
							   rows_of(database), condition)))
	{
		char **row = lfirst(cell);
		KlusterStoredTable *table = palloc(sizeof(KlusterStoredTable));

		*table = (KlusterStoredTable){kluster_number_of(row[0]), (int64) kluster_number_of(row[1]),
									  (int64) kluster_number_of(row[2])};
		tables = lappend(tables, table);
	}
	return tables;
}

void
kluster_add_stored_changes(const char *database, List *tables)
{
	ListCell *cell;
	ListCell *each;

	add_counts(database, tables);
	foreach(cell, read_tables(database, psprintf("IN (%s)", names_of(tables))))
		foreach(each, tables)
			if (((KlusterStoredTable *) lfirst(each))->name == ((KlusterStoredTable *) lfirst(cell))->name)
				*(KlusterStoredTable *) lfirst(each) = *(KlusterStoredTable *) lfirst(cell);
}

List *
kluster_stored_databases(void)
{
	List *databases = NIL;
	ListCell *cell;

	foreach(cell, kluster_metadata_rows(psprintf(
					  "SELECT db_name, counted FROM %s WHERE cluster_id = %u AND name_hash = " UINT64_FORMAT,
					  kluster_metadata_table(COUNTS), kluster_topology()->cluster_id, DATABASE_ROW)))
	{
		char **row = lfirst(cell);
		KlusterStoredDatabase *database = palloc(sizeof(KlusterStoredDatabase));

		*database = (KlusterStoredDatabase){row[0], (int64) kluster_number_of(row[1])};
		databases = lappend(databases, database);
	}
	return databases;
}

List *
kluster_stored_tables(void)
{
	return read_tables(own_database(), psprintf("<> " UINT64_FORMAT, DATABASE_ROW));
}

KlusterStoredTable
kluster_stored_table(uint64 name)
{
	List *found = read_tables(own_database(), psprintf("= " UINT64_FORMAT, name));

	return found != NIL ? *(KlusterStoredTable *) linitial(found) : (KlusterStoredTable){.name = name};
}

StringInfo
kluster_stored_content(const KlusterStoredTable *table)
{
	KlusterResult *result =
		kluster_query(kluster_metadata_connection(),
					  psprintf("SELECT content FROM %s WHERE %s AND name_hash = " UINT64_FORMAT
							   " AND version = " INT64_FORMAT,
							   kluster_metadata_table(CONTENTS), rows_of(own_database()), table->name,
							   table->version));
	StringInfo content = NULL;
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		content = makeStringInfo();
		appendBinaryStringInfo(content, values[0], (int) lengths[0]);
	}
	kluster_close(result);
	return content;
}

int64
kluster_store_content(const KlusterStoredTable *table, const StringInfoData *content)
{
	int64 version = (int64) (pg_prng_uint64(&pg_global_prng_state) >> 1) | 1;
	KlusterStoredTable seen = {table->name, -table->changes};
	KlusterStoredTable publication = {DATABASE_ROW, 1};
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfo(
		&sql,
		"INSERT INTO %s (cluster_id, name_hash, db_name, version, content) VALUES (%u, " UINT64_FORMAT
		", %s, " INT64_FORMAT ", ",
		kluster_metadata_table(CONTENTS), kluster_topology()->cluster_id, table->name,
		kluster_literal(own_database()), version);
	kluster_append_bytes(&sql, content->data, content->len);
	appendStringInfoString(&sql,
						   ") ON DUPLICATE KEY UPDATE version = VALUES(version), content = VALUES(content)");
	(void) kluster_metadata_execute(sql.data);

	/* This compute node need not look for its own news. */
	kluster_lock_activity(MyDatabaseId, InvalidOid)->sum++;
	kluster_unlock_activity();
	add_counts(own_database(), list_make2(&publication, &seen));
	kluster_wake_peers();
	return version;
}

/* The contents go first, because only the counts are listed. */
static void
delete_rows(const char *condition)
{
	(void) kluster_metadata_execute(
		psprintf("DELETE FROM %s WHERE %s", kluster_metadata_table(CONTENTS), condition));
	(void) kluster_metadata_execute(
		psprintf("DELETE FROM %s WHERE %s", kluster_metadata_table(COUNTS), condition));
}

void
kluster_delete_stored_tables(List *tables)
{
	if (tables != NIL)
		delete_rows(psprintf("%s AND name_hash IN (%s)", rows_of(own_database()), names_of(tables)));
}

void
kluster_delete_stored_database(const char *database)
{
	delete_rows(rows_of(database));
}

static char *
claim_name(uint64 name)
{
	return kluster_literal(psprintf("kluster sample %u " UINT64_FORMAT, kluster_topology()->cluster_id,
									kluster_name_hash(own_database(), psprintf(UINT64_FORMAT, name))));
}

bool
kluster_claim_sample(uint64 name)
{
	return kluster_metadata_number(psprintf("SELECT GET_LOCK(%s, 0)", claim_name(name))) == 1;
}

void
kluster_end_sample_claim(uint64 name)
{
	(void) kluster_metadata_execute(psprintf("DO RELEASE_LOCK(%s)", claim_name(name)));
}
