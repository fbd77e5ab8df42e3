/*
 * ddl_applier.c: applies a series of entries (see ddl_applier.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "base/caught.h"
#include "base/worker.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_applier.h"
#include "definitions/log/ddl_failure.h"
#include "definitions/log/ddl_obstacle.h"
#include "definitions/log/ddl_session.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_snapshot.h"

/* A failure of several entries is shown under the first one, which must not be skipped for another. */
#define ATTEMPTS_TOGETHER 2

extern PGDLLEXPORT void kluster_ddl_applier_main(Datum argument);

static MemoryContext context = NULL;

/* The entry that the applier works on, until it is applied or its failure is recorded. */
static const KlusterLoggedEntry *unfinished = NULL;

/* A failure in a snapshot is shown under the entry of the log at which it was taken. */
static uint64 loaded_snapshot = 0;

static void
note_failure(const char *error, bool is_lasting)
{
	kluster_ddl_note_failure(unfinished->is_of_snapshot ? loaded_snapshot : unfinished->id,
							 unfinished->database, unfinished->source, error, is_lasting);
	unfinished = NULL;
}

/* Nobody can catch a fatal error. */
static void
note_early_end(int code, Datum argument)
{
	if (unfinished != NULL)
		note_failure("the process that applies it has ended; see the log of the server", true);
}

/* Records why an entry cannot be applied, and ends the process. */
static void
give_up(const ErrorData *failure)
{
	note_failure(failure->message, !kluster_is_passing_error(failure->sqlerrcode));
	kluster_end_sessions_in_way(failure);
	if (kluster_ddl_failure().lasting == 2)
		kluster_end_temporary_users();
	proc_exit(1);
}

/* NULL if the entries are applied. */
static ErrorData *
failure_of(const List *entries, bool is_continued, bool is_last_resort)
{
	const KlusterLoggedEntry *last = llast(entries);
	ErrorData *volatile failure = NULL;

	unfinished = linitial(entries);
	PG_TRY();
	{
		kluster_apply(entries, is_continued, is_last_resort);
		unfinished = NULL;
		(last->is_of_snapshot ? kluster_ddl_note_loaded : kluster_ddl_set_applied)(last->id);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		failure = CopyErrorData();
		EmitErrorReport();
		kluster_dismiss_error(0);
		AbortOutOfAnyTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	return failure;
}

static void
apply_alone(KlusterLoggedEntry *entry, bool is_continued)
{
	ErrorData *failure = failure_of(list_make1(entry), is_continued, false);

	if (failure != NULL && (kluster_is_passing_error(failure->sqlerrcode) ||
							failure_of(list_make1(entry), is_continued, true) != NULL))
		give_up(failure);
}

/* Entries of versions before 1.9 are applied as they always were. So are those after a lasting failure, which may have been fatal. */
static bool
may_go_together(const List *entries)
{
	KlusterDdlFailure failure = kluster_ddl_failure();
	const ListCell *cell;

	if (list_length(entries) == 1 ||
		(failure.id != 0 && (failure.lasting > 0 || failure.attempts >= ATTEMPTS_TOGETHER)))
		return false;
	foreach(cell, entries)
		if (kluster_has_note(((KlusterLoggedEntry *) lfirst(cell))->source, KLUSTER_CLOCK_NOTE))
			return true;
	return false;
}

static void
apply_transaction(const List *entries)
{
	const ListCell *cell;

	if (may_go_together(entries))
	{
		ErrorData *failure = failure_of(entries, false, false);

		if (failure == NULL)
			return;
		/* The lock table of this node may be too small for the whole transaction. */
		if (kluster_is_passing_error(failure->sqlerrcode) && failure->sqlerrcode != ERRCODE_OUT_OF_MEMORY)
			give_up(failure);
	}
	foreach(cell, entries)
		apply_alone(lfirst(cell), lnext(entries, cell) != NULL);
}

/* Removes the first entries from the list. */
static List *
take_transaction(List **entries)
{
	const KlusterLoggedEntry *first = linitial(*entries);
	List *taken = NIL;

	do
	{
		taken = lappend(taken, linitial(*entries));
		*entries = list_delete_first(*entries);
	} while (*entries != NIL && !first->is_of_snapshot &&
			 ((KlusterLoggedEntry *) linitial(*entries))->token == first->token);
	return taken;
}

/* If the holder has ended, so have its locks. */
static void
join_holder(int pid)
{
	PGPROC *holder = BackendPidGetProc(pid);

	if (holder != NULL)
		(void) BecomeLockGroupMember(holder, pid);
}

void
kluster_ddl_applier_main(Datum argument)
{
	KlusterApplierOrder order;
	List *entries;

	memcpy(&order, MyBgworkerEntry->bgw_extra, sizeof(order));
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	kluster_connect_worker(order.database);
	join_holder(order.holder);
	kluster_ddl_register_applier();
	/* Writers wait for this process. An entry that a crash loses is applied again. */
	SetConfigOption("synchronous_commit", "off", PGC_SUSET, PGC_S_OVERRIDE);
	context = AllocSetContextCreate(TopMemoryContext, "kluster applier", ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(context);
	StartTransactionCommand();
	if (!OidIsValid(get_extension_oid("kluster", true)))
	{
		kluster_ddl_note_failure(order.after + 1, order.database, "", "the database has no extension kluster",
								 true);
		ereport(ERROR, (errmsg("database \"%s\" has no extension kluster", order.database)));
	}
	MemoryContextSwitchTo(context);
	loaded_snapshot = order.snapshot;
	entries = order.snapshot != 0
				  ? kluster_snapshot_entries(order.snapshot, order.up_to)
				  : kluster_store_entries(order.after, order.up_to, order.database, PG_INT32_MAX);
	on_shmem_exit(note_early_end, 0);
	CommitTransactionCommand();
	while (entries != NIL && ((KlusterLoggedEntry *) linitial(entries))->id <= order.after)
		entries = list_delete_first(entries);
	while (entries != NIL)
		apply_transaction(take_transaction(&entries));
	proc_exit(0);
}

bool
kluster_run_applier(const KlusterApplierOrder *order)
{
	KlusterErrand errand = {.function = "kluster_ddl_applier_main",
							.what = "applier",
							.database = order->database,
							.order = order,
							.length = sizeof(*order)};

	return kluster_run_worker(&errand) &&
		   (order->snapshot != 0 ? kluster_ddl_progress().loaded : kluster_ddl_progress().applied) >=
			   order->up_to;
}
