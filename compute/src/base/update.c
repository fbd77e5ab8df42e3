/*
 * update.c: upgrades the objects of the extension to the version of the loaded library.
 *
 * A package upgrade replaces the files of a running server, which continues with the old library. Nothing
 * changes in the catalogs, and CREATE DATABASE copies template1 unchanged. After its restart the server loads
 * the new library. Its launcher then upgrades every database before clients are admitted (ddl_admission.c).
 * Database postgres comes last: when it has the new version, all have it. Failures are written to the
 * server's log and retried.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/heapam.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_database.h"
#include "commands/extension.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/shmem.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "base/shared_memory.h"
#include "base/update.h"
#include "base/worker.h"

#define EXTENSION "kluster"
extern PGDLLEXPORT void kluster_updater_main(Datum argument);

/* Set by an updater to inform the launcher. */
static bool *updated = NULL;

static void
begin(void)
{
	bool found;

	updated = ShmemInitStruct("kluster update", sizeof(*updated), &found);
	*updated = false;
}

void
kluster_update_init(void)
{
	kluster_share(sizeof(*updated), NULL, begin);
}

/* Does this database have another version of the extension? */
static bool
is_outdated(void)
{
	bool outdated;

	SPI_connect();
	PushActiveSnapshot(GetTransactionSnapshot());
	if (SPI_execute("SELECT FROM pg_catalog.pg_extension WHERE extname = '" EXTENSION
					"' AND extversion <> '" KLUSTER_VERSION "'",
					true, 1) != SPI_OK_SELECT)
		elog(ERROR, "cannot read pg_extension");
	outdated = SPI_processed > 0;
	PopActiveSnapshot();
	SPI_finish();
	return outdated;
}

/* Upgrades the database to which this process is connected. */
static void
update_here(void)
{
	StartTransactionCommand();
	if (is_outdated())
	{
		SPI_connect();
		PushActiveSnapshot(GetTransactionSnapshot());
		if (SPI_execute("ALTER EXTENSION " EXTENSION " UPDATE TO '" KLUSTER_VERSION "'", false, 0) !=
			SPI_OK_UTILITY)
			elog(ERROR, "cannot update the extension");
		PopActiveSnapshot();
		SPI_finish();
		ereport(LOG, (errmsg("the objects of extension " EXTENSION
							 " have been updated to version " KLUSTER_VERSION)));
	}
	CommitTransactionCommand();
}

void
kluster_updater_main(Datum argument)
{
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	kluster_connect_worker(MyBgworkerEntry->bgw_extra);
	update_here();
	*updated = true;
	proc_exit(0);
}

static bool
run_updater(const char *database)
{
	KlusterErrand errand = {.function = "kluster_updater_main",
							.what = "updater",
							.database = database,
							.order = database,
							.length = strlen(database) + 1};

	*updated = false;
	if (!kluster_run_worker(&errand))
		return false;
	if (!*updated)
		ereport(LOG, (errmsg("the extension could not be updated in database \"%s\"", database),
					  errdetail("Until then only superusers can log in.")));
	return *updated;
}

/* The limit of connections after an interrupted DROP DATABASE. Nobody can connect. Early minor versions have no name for it. */
#define HALF_DROPPED (-2)

/* Except postgres, and template0, which lacks the extension. One that accepts no connections can be opened or copied later. */
static List *
other_databases(MemoryContext context)
{
	Relation catalog = table_open(DatabaseRelationId, AccessShareLock);
	TableScanDesc scan = table_beginscan_catalog(catalog, 0, NULL);
	HeapTuple tuple;
	List *names = NIL;

	while ((tuple = heap_getnext(scan, ForwardScanDirection)) != NULL)
	{
		Form_pg_database database = (Form_pg_database) GETSTRUCT(tuple);
		MemoryContext caller = MemoryContextSwitchTo(context);

		if (database->datconnlimit != HALF_DROPPED && strcmp(NameStr(database->datname), "template0") != 0 &&
			strcmp(NameStr(database->datname), KLUSTER_HOME_DATABASE) != 0)
			names = lappend(names, pstrdup(NameStr(database->datname)));
		MemoryContextSwitchTo(caller);
	}
	table_endscan(scan);
	table_close(catalog, AccessShareLock);
	return names;
}

bool
kluster_update_databases(void)
{
	MemoryContext context = CurrentMemoryContext;
	bool all = true;
	List *names = NIL;
	ListCell *cell;
	bool outdated;

	StartTransactionCommand();
	outdated = is_outdated();
	if (outdated)
		names = other_databases(context);
	CommitTransactionCommand();
	MemoryContextSwitchTo(context);
	foreach(cell, names)
		all = run_updater(lfirst(cell)) && all;
	if (outdated && all)
		update_here();
	MemoryContextSwitchTo(context);
	list_free_deep(names);
	return all;
}
