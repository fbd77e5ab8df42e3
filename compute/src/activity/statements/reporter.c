/*
 * reporter.c: writes a report every few seconds, if statements have run. A report that has failed is repeated unchanged, while
 * the ledger collects the next one. Sessions never wait for it.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "activity/statements/example.h"
#include "activity/statements/former_roles.h"
#include "activity/statements/history.h"
#include "activity/statements/ledger.h"
#include "activity/statements/reporter.h"
#include "activity/statements/texts.h"
#include "base/caught.h"
#include "base/shared_memory.h"
#include "base/worker.h"
#include "remote/connections/state.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

/* The statements that have their own counts in a report. */
#define MOST_STATEMENTS 1000

/* All in ms. */
#define SHORTEST_PAUSE 2000
#define LONGEST_PAUSE 5000
#define PAUSE_PER_STATEMENT \
	20 /* large reports come less often, because the binary log of the metadata gets them all */
#define PAUSE_AFTER_REQUEST 50
#define UPKEEP_PAUSE 60000
#define PATIENCE 10000	  /* with the metadata server ... */
#define LAST_PATIENCE 500 /* ... and when this server stops */
#define READER_PATIENCE 3000

/* After so many new texts the upkeep comes early. */
#define TEXTS_FOR_UPKEEP 1000

extern PGDLLEXPORT void kluster_reporter_main(Datum argument);

typedef struct Shared
{
	Latch *latch;				/* NULL: the process has not started yet */
	pg_atomic_uint64 requested; /* numbers the requests of readers */
	pg_atomic_uint64 served;
	bool has_report; /* that is not stored yet */
} Shared;

static Shared *shared = NULL;

static MemoryContext report_context = NULL;
static List *report = NIL; /* the statements that are left of it */
static int report_size = 0;
static int new_texts = 0;

static volatile sig_atomic_t is_sleeping = false;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster reporter", sizeof(Shared), &found);
	if (found)
		return;
	shared->latch = NULL;
	shared->has_report = false;
	pg_atomic_init_u64(&shared->requested, 0);
	pg_atomic_init_u64(&shared->served, 0);
}

void
kluster_reporter_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
	kluster_former_roles_init();
	kluster_register_worker("kluster_reporter_main", "statement reporter");
}

static bool
has_news(void)
{
	return kluster_ledger_has_counts() || kluster_has_former_roles();
}

bool
kluster_await_report(void)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), READER_PATIENCE);
	bool is_due = has_news();
	uint64 request;

	pg_read_barrier();
	if (!is_due && !shared->has_report)
		return true;
	request = pg_atomic_add_fetch_u64(&shared->requested, 1);
	if (shared->latch != NULL)
		SetLatch(shared->latch);
	while (pg_atomic_read_u64(&shared->served) < request)
	{
		if (GetCurrentTimestamp() >= until)
			return false;
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, 5, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	return true;
}

static void
make_report(void)
{
	MemoryContext caller = MemoryContextSwitchTo(report_context);
	HTAB *slice = kluster_make_slice();
	char *deletion;
	List *examples;
	List *news;
	ListCell *cell;

	shared->has_report = true;
	/* Taken first and sent last, so that it also covers what these roles have left in this report. */
	deletion = kluster_has_former_roles() ? kluster_values_deletion(kluster_take_former_roles()) : NULL;
	examples = kluster_take_examples();
	news = kluster_drain_ledger(slice, MOST_STATEMENTS);
	report_size = (int) hash_get_num_entries(slice);
	foreach(cell, news)
		new_texts += ((KlusterNews *) lfirst(cell))->identity != NULL;
	/* The texts first, so that a reader finds them for all counts. */
	report = kluster_text_statements(slice, news, examples);
	if (report_size > 0)
		report = lappend(report, kluster_slice_statement(slice));
	if (deletion != NULL)
		report = lappend(report, deletion);
	MemoryContextSwitchTo(caller);
}

static void
send_report(void)
{
	for (; report != NIL; report = list_delete_first(report))
		(void) kluster_metadata_execute(linitial(report));
	MemoryContextReset(report_context);
	shared->has_report = false;
}

static void
keep_up(void)
{
	static TimestampTz done_at = 0;

	if (ShutdownRequestPending || (new_texts < TEXTS_FOR_UPKEEP &&
								   !TimestampDifferenceExceeds(done_at, GetCurrentTimestamp(), UPKEEP_PAUSE)))
		return;
	done_at = GetCurrentTimestamp();
	new_texts = 0;
	kluster_age_history();
	kluster_trim_texts();
}

static void
run_round(uint64 request)
{
	static bool has_history = false;

	/* The ledger keeps the counts until a manager of this version has made the tables. */
	has_history = has_history || kluster_has_history();
	if (!has_history)
		return;
	send_report();
	make_report();
	send_report();
	pg_atomic_write_u64(&shared->served, request);
	keep_up();
}

static void
run_safely(MemoryContext context, int patience)
{
	uint32 held = InterruptHoldoffCount;
	uint64 request = pg_atomic_read_u64(&shared->requested);
	KlusterConnection *connection = kluster_cached_connection(KLUSTER_METADATA, 0);

	pg_memory_barrier();
	if (report == NIL && !has_news())
	{
		pg_atomic_write_u64(&shared->served, request);
		return;
	}
	connection->patience = patience;
	PG_TRY();
	{
		StartTransactionCommand();
		MemoryContextSwitchTo(context);
		if (kluster_topology_if_set() != NULL && kluster_topology()->metadata_host != NULL)
			run_round(request);
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		kluster_log_once("the statistics of statements are not stored yet", CopyErrorData()->message);
		kluster_dismiss_error(held);
		kluster_drop(connection);
		AbortCurrentTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	MemoryContextReset(context);
}

/* A process that waits for the metadata server ends at once. Otherwise it writes a last report. */
static void
handle_termination(SIGNAL_ARGS)
{
	if (is_sleeping)
		SignalHandlerForShutdownRequest(postgres_signal_arg);
	else
		die(postgres_signal_arg);
}

static void
sleep_until_report(void)
{
	TimestampTz since = GetCurrentTimestamp();
	uint64 seen = pg_atomic_read_u64(&shared->served);
	long pause = Min(Max(report_size * PAUSE_PER_STATEMENT, SHORTEST_PAUSE), LONGEST_PAUSE);
	static uint64 tried = 0;

	is_sleeping = true;
	while (!ShutdownRequestPending)
	{
		bool is_wanted = pg_atomic_read_u64(&shared->requested) > Max(seen, tried);
		long left =
			TimestampDifferenceMilliseconds(GetCurrentTimestamp(),
											TimestampTzPlusMilliseconds(since, is_wanted ? PAUSE_AFTER_REQUEST
																						 : pause));

		CHECK_FOR_INTERRUPTS();
		/* Longer than the pause only if the clock was set back. */
		if (left == 0 || left > pause)
			break;
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, left, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
	}
	is_sleeping = false;
	tried = pg_atomic_read_u64(&shared->requested);
	report_size = 0;
}

void
kluster_reporter_main(Datum argument)
{
	MemoryContext context =
		AllocSetContextCreate(TopMemoryContext, "kluster reporter", ALLOCSET_DEFAULT_SIZES);

	kluster_prepare_rounds(handle_termination);
	report_context = AllocSetContextCreate(TopMemoryContext, "kluster report", ALLOCSET_DEFAULT_SIZES);
	shared->latch = &MyProc->procLatch;
	for (sleep_until_report(); !ShutdownRequestPending; sleep_until_report())
	{
		kluster_free_old_topologies();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		run_safely(context, PATIENCE);
	}
	run_safely(context, LAST_PATIENCE);
	/* With this code the process is started again if only it was ended. */
	proc_exit(1);
}
