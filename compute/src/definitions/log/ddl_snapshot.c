/*
 * ddl_snapshot.c: snapshots of the definitions (see ddl_snapshot.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "commands/dbcommands.h"
#include "commands/extension.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/snapmgr.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "base/ddl_settings.h"
#include "base/elevation.h"
#include "base/own_program.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_entry.h"
#include "definitions/log/ddl_snapshot.h"
#include "definitions/log/ddl_store.h"
#include "remote/statements/metadata.h"

/* The manager stores -1 for a node that must not use a snapshot. */
#define WHOLE_LOG PG_UINT64_MAX

uint64
kluster_choose_snapshot(uint64 applied)
{
	uint64 snapshot = kluster_begun_snapshot();

	if (snapshot != 0 || !kluster_store_has_snapshots())
		return snapshot > applied && snapshot != WHOLE_LOG ? snapshot : 0;
	/* After a crash, the position of the node can be behind that of its first database. */
	snapshot = kluster_metadata_number(
		psprintf("SELECT COALESCE(MAX(entry_id), 0) FROM %s WHERE begins_after >= " UINT64_FORMAT
				 " AND postgres_major <= " PG_MAJORVERSION
				 " AND extension_minor <= CAST(SUBSTRING_INDEX('" KLUSTER_VERSION "', '.', -1) AS UNSIGNED)",
				 kluster_metadata_table(KLUSTER_SNAPSHOTS), Max(applied, kluster_applied())));
	if (snapshot != 0)
		kluster_store_begun_snapshot(snapshot);
	return snapshot;
}

List *
kluster_snapshot_parts(uint64 snapshot)
{
	List *parts = NIL;
	ListCell *cell;

	foreach(cell,
			kluster_metadata_rows(psprintf("SELECT db_name, last_item FROM %s WHERE entry_id = " UINT64_FORMAT
										   " ORDER BY last_item",
										   kluster_metadata_table(KLUSTER_SNAPSHOTS), snapshot)))
	{
		char **values = lfirst(cell);
		KlusterSnapshotPart *part = palloc(sizeof(KlusterSnapshotPart));

		*part = (KlusterSnapshotPart){values[0], kluster_number_of(values[1])};
		parts = lappend(parts, part);
	}
	return parts;
}

List *
kluster_snapshot_entries(uint64 snapshot, uint64 last)
{
	List *entries = kluster_store_read_entries(psprintf(
		"SELECT place, 0, 0, shard, db_name, owner, owner, '', '', text, '' FROM %s,"
		" JSON_TABLE(CONVERT(UNCOMPRESS(items) USING utf8mb4), '$[*]' COLUMNS (place FOR ORDINALITY, shard int PATH '$.shard',"
		" owner varchar(64) CHARSET utf8mb4 PATH '$.role', text longtext CHARSET utf8mb4 PATH '$.source')) AS item"
		" WHERE entry_id = " UINT64_FORMAT " AND last_item = " UINT64_FORMAT " ORDER BY place",
		kluster_metadata_table(KLUSTER_SNAPSHOTS), snapshot, last));
	ListCell *cell;

	KLUSTER_ASSERT(last >= (uint64) list_length(entries));
	foreach(cell, entries)
	{
		KlusterLoggedEntry *entry = lfirst(cell);

		entry->id += last - list_length(entries);
		entry->is_of_snapshot = true;
	}
	return entries;
}

/* pg_dump writes it for a privilege that another role than the owner has granted. */
static void
take_role(VariableSetStmt *statement)
{
	const char *name = ExtractSetVariableArgs(statement);

	KLUSTER_ASSERT(strcmp(statement->name, "session_authorization") == 0 &&
				   GetSessionUserId() == BOOTSTRAP_SUPERUSERID);
	SetUserIdAndSecContext(name == NULL ? BOOTSTRAP_SUPERUSERID : get_role_oid(name, false),
						   SECURITY_RESTRICTED_OPERATION);
}

static void
change_catalogs(const char *text)
{
	KlusterElevation elevation = kluster_elevate();

	PushActiveSnapshot(GetTransactionSnapshot());
	SPI_connect();
	if (SPI_execute(text, false, 0) < 0)
		elog(ERROR, "cannot execute a statement of the snapshot");
	SPI_finish();
	PopActiveSnapshot();
	kluster_end_elevation(&elevation);
	CommandCounterIncrement();
}

bool
kluster_execute_for_snapshot(const RawStmt *statement, const char *source)
{
	const char *start = source + statement->stmt_location;
	Node *node = statement->stmt;

	if (IsA(node, VariableSetStmt) && !castNode(VariableSetStmt, node)->is_local)
		take_role(castNode(VariableSetStmt, node));
	/* pg_dump expects that the files of the former server are copied: it sets their OIDs, and the state of their rows. */
	else if (IsA(node, SelectStmt) ||
			 (IsA(node, UpdateStmt) &&
			  strcmp(castNode(UpdateStmt, node)->relation->relname, "pg_class") == 0))
		return true;
	else if (IsA(node, UpdateStmt) || IsA(node, DoStmt))
		change_catalogs(statement->stmt_len == 0 ? start : pnstrdup(start, statement->stmt_len));
	else
		return false;
	/* The extension caches what it reads of its marks in the catalogs. */
	if (IsA(node, DoStmt))
		CacheInvalidateRelcacheAll();
	return true;
}

void
kluster_end_readers_of(const char *database)
{
	change_catalogs(psprintf("SELECT pg_terminate_backend(pid, 1000) FROM pg_stat_activity"
							 " WHERE application_name = '" KLUSTER_READER_NAME "' AND datid = %u",
							 get_database_oid(database, true)));
}

bool
kluster_reads_definitions(void)
{
	return kluster_program_named(application_name) == KLUSTER_DEFINITION_READER && superuser();
}

bool
kluster_yield_to_applications(Node *statement)
{
	if (IsA(statement, DropdbStmt))
		kluster_end_readers_of(castNode(DropdbStmt, statement)->dbname);
	if (!IsA(statement, LockStmt) || !kluster_reads_definitions())
		return false;
	/* A snapshot counts only if no DDL has committed meanwhile, so pg_dump needs no locks. It must lose every deadlock. */
	SetConfigOption("lock_timeout", "200", PGC_USERSET, PGC_S_SESSION);
	return true;
}

void
kluster_note_local_ddl(Node *statement)
{
	if (kluster_local_ddl && IsTransactionState() && !XactReadOnly && !creating_extension &&
		MyBackendType == B_BACKEND && kluster_program_named(application_name) != KLUSTER_MANAGER &&
		OidIsValid(get_extension_oid("kluster", true)) && kluster_is_logged(statement))
		kluster_store_local_change();
}
