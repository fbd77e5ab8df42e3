/*
 * worker.c: background processes that run one task in one database.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/lock.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "base/worker.h"

static BackgroundWorker
describe(const char *function, const char *what)
{
	BackgroundWorker worker;

	memset(&worker, 0, sizeof(worker));
	worker.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION;
	worker.bgw_start_time = BgWorkerStart_RecoveryFinished;
	strlcpy(worker.bgw_library_name, "kluster", BGW_MAXLEN);
	strlcpy(worker.bgw_function_name, function, BGW_MAXLEN);
	snprintf(worker.bgw_name, BGW_MAXLEN, "kluster %s", what);
	snprintf(worker.bgw_type, BGW_MAXLEN, "kluster %s", what);
	return worker;
}

void
kluster_register_worker(const char *function, const char *what)
{
	BackgroundWorker worker = describe(function, what);

	worker.bgw_restart_time = 1;
	RegisterBackgroundWorker(&worker);
}

/* Returns NULL if no worker is free. `notified`: the process that learns of its end; 0: none. */
static BackgroundWorkerHandle *
register_worker(const KlusterErrand *errand, int notified)
{
	BackgroundWorker worker = describe(errand->function, errand->what);
	BackgroundWorkerHandle *handle;

	KLUSTER_ASSERT(errand->length <= BGW_EXTRALEN);
	worker.bgw_restart_time = BGW_NEVER_RESTART;
	snprintf(worker.bgw_name, BGW_MAXLEN, "kluster %s in %s", errand->what, errand->database);
	if (errand->length > 0)
		memcpy(worker.bgw_extra, errand->order, errand->length);
	worker.bgw_notify_pid = notified;
	if (!RegisterDynamicBackgroundWorker(&worker, &handle))
	{
		ereport(LOG, (errmsg("there is no free background worker for the %s", worker.bgw_name),
					  errhint("Raise max_worker_processes.")));
		return NULL;
	}
	return handle;
}

bool
kluster_start_worker(const KlusterErrand *errand)
{
	return register_worker(errand, 0) != NULL;
}

bool
kluster_run_worker(const KlusterErrand *errand)
{
	BackgroundWorkerHandle *handle = register_worker(errand, MyProcPid);

	if (handle != NULL)
		(void) WaitForBackgroundWorkerShutdown(handle);
	return handle != NULL;
}

/* PostgreSQL releases the locks of a session only by aborting its transaction. Without one they would outlive the process. */
static void
release_session_locks(int code, Datum argument)
{
	if (IsTransactionOrTransactionBlock())
		return;
	LWLockReleaseAll();
	LockReleaseAll(DEFAULT_LOCKMETHOD, true);
}

void
kluster_lift_transaction_timeout(void)
{
	if (GetConfigOption("transaction_timeout", true, false) != NULL)
		SetConfigOption("transaction_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
}

void
kluster_connect_worker(const char *database)
{
	static const char *const settings[][2] = {
		{"search_path", "pg_catalog, pg_temp"},
		{"role", "none"},
		{"default_transaction_read_only", "off"},
		{"default_transaction_isolation", "read committed"},
		{"exit_on_error", "off"},
		{"statement_timeout", "0"},
		{"lock_timeout", "0"},
		/* A member of a lock group, such as an applier, cannot lead parallel workers. */
		{"max_parallel_workers_per_gather", "0"},
		{"max_parallel_maintenance_workers", "0"},
		{"idle_in_transaction_session_timeout", "0"},
		{"pg_stat_statements.track", "none"},
	};

	BackgroundWorkerInitializeConnection(database, NULL, BGWORKER_BYPASS_ALLOWCONN);
	before_shmem_exit(release_session_locks, (Datum) 0);
	for (size_t i = 0; i < lengthof(settings); i++)
		SetConfigOption(settings[i][0], settings[i][1], PGC_SUSET, PGC_S_OVERRIDE);
	kluster_lift_transaction_timeout();
}

void
kluster_prepare_rounds(pqsigfunc on_termination)
{
	pqsignal(SIGTERM, on_termination);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	kluster_connect_worker(KLUSTER_HOME_DATABASE);
	/* The next round repeats what has failed. */
	SetConfigOption("kluster.failover_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
}

void
kluster_begin_round(MemoryContext context)
{
	MemoryContextSwitchTo(context);
	MemoryContextReset(context);
	CHECK_FOR_INTERRUPTS();
	if (ConfigReloadPending)
	{
		ConfigReloadPending = false;
		ProcessConfigFile(PGC_SIGHUP);
	}
}

void
kluster_log_once(const char *effect, const char *cause)
{
	static char last[256] = "";

	if (strncmp(last, cause, sizeof(last) - 1) != 0)
		ereport(LOG, (errmsg_internal("%s: %s", effect, cause)));
	strlcpy(last, cause, sizeof(last));
}
