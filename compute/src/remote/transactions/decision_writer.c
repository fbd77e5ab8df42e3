/*
 * decision_writer.c: the loop of the decision writer.
 *
 * It keeps its connection open and watches it. So when the metadata server has ended, sessions fail before they prepare.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "base/caught.h"
#include "base/worker.h"
#include "remote/connections/connect.h"
#include "remote/connections/wait.h"
#include "remote/transactions/commit_log.h"
#include "remote/transactions/decision_queue.h"
#include "remote/transactions/decision_writer.h"
#include "topology/topology.h"

/* With a lower max_worker_processes it would take the place of a process without which DDL stops. */
#define LEAST_WORKERS 12

/* All in ms. */
#define IDLE_PAUSE 5000
#define RETRY_PAUSE 200
#define PATIENCE 5000

extern PGDLLEXPORT void kluster_decision_writer_main(Datum argument);

/* Returns false without a metadata server. */
static bool
run_round(KlusterConnection *connection)
{
	const KlusterTopology *topology = kluster_topology_if_set();
	List *rows;

	if (topology == NULL || topology->metadata_host == NULL)
		return false;
	if (connection->mysql == NULL || kluster_is_gone(connection))
		kluster_offer_writing(false);
	kluster_make_ready(connection);
	kluster_offer_writing(true);
	rows = kluster_take_decisions();
	if (rows == NIL)
		kluster_await_socket(connection, IDLE_PAUSE);
	else
		kluster_answer_decisions(kluster_write_commits(connection, rows, kluster_cleanup_end()));
	return true;
}

static bool
run_safely(MemoryContext context, KlusterConnection *connection)
{
	uint32 held = InterruptHoldoffCount;
	volatile bool works = false;

	PG_TRY();
	{
		works = run_round(connection);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		LWLockReleaseAll();
		kluster_log_once("sessions write their commit decisions themselves", CopyErrorData()->message);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	return works;
}

static void
resign(int code, Datum argument)
{
	LWLockReleaseAll();
	kluster_offer_writing(false);
}

void
kluster_decision_writer_main(Datum argument)
{
	MemoryContext context =
		AllocSetContextCreate(TopMemoryContext, "kluster decision writer", ALLOCSET_DEFAULT_SIZES);
	KlusterConnection *connection;

	pqsignal(SIGTERM, die);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	BackgroundWorkerInitializeConnection(NULL, NULL, 0);
	kluster_lift_transaction_timeout();
	connection = kluster_cached_connection(KLUSTER_METADATA, 0);
	connection->patience = PATIENCE;
	before_shmem_exit(resign, (Datum) 0);
	for (;;)
	{
		uint64 version = kluster_topology_version();

		kluster_begin_round(context);
		kluster_free_old_topologies();
		if (run_safely(context, connection))
			continue;
		kluster_offer_writing(false);
		kluster_drop(connection);
		kluster_await_topology(version, RETRY_PAUSE);
	}
}

void
kluster_decision_writer_init(void)
{
	if (max_worker_processes >= LEAST_WORKERS)
		kluster_register_worker("kluster_decision_writer_main", "decision writer");
}
