/*
 * tracking.c: the states of the client's current statement.
 */
#include "postgres.h"

#include "access/xact.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "tcop/pquery.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "activity/statements/allowance.h"
#include "activity/statements/execution.h"
#include "activity/statements/former_roles.h"
#include "activity/statements/source.h"
#include "activity/statements/totals.h"
#include "activity/statements/tracking.h"
#include "remote/connections/wire.h"
#include "remote/statements/branch.h"
#include "remote/statements/session_rows.h"

/* A bit of Portal.cursorOptions that PostgreSQL does not use. */
#define DECLARED_BY_CLIENT (1 << 30)

typedef enum State
{
	UNNAMED, /* no statement, or one that is parsed or planned */
	STARTED, /* its portal exists, but the client may never run it */
	RUNNING,
	DONE /* only the commit is missing */
} State;

/* A query of which the client has asked for some rows only. It counts as one call when its portal ends. */
typedef struct Paused
{
	dlist_node link;
	MemoryContextCallback end;
	const QueryDesc *query; /* NULL: it is the current statement again, or has ended */
	KlusterRun run;
} Paused;

static bool is_on = true;

static KlusterRun run;
static State state = UNNAMED;
static const QueryDesc *own_query = NULL;

/* Between the begin and the end of an outermost step. */
static bool is_inside = false;

/* Valid only then. The statement of EXECUTE is the prepared one. */
static KlusterSource written;
static NodeTag utility = T_Invalid;
static bool ends_transaction = false;

/* Up to here, time and round trips are given to a statement. */
static TimestampTz marked_at = 0;
static uint64 marked_trips = 0;

static bool is_committing = false;
static dlist_head paused = DLIST_STATIC_INIT(paused);

void
kluster_tracking_init(void)
{
	DefineCustomBoolVariable("kluster.track_statements", "Collects the statistics of kluster.statements().",
							 NULL, &is_on, true, PGC_SUSET, 0, NULL, NULL, NULL);
	kluster_ledger_init();
	kluster_examples_init();
	kluster_allowance_init();
	kluster_totals_init();
}

/* The session has waited for its client until then, or has worked for the statistics. */
static void
skip_until(TimestampTz moment)
{
	marked_at = Max(marked_at, moment);
}

static TimestampTz
mark(void)
{
	TimestampTz now = GetCurrentTimestamp();

	run.sums.time += Max(now - marked_at, 0);
	run.sums.round_trips += kluster_round_trips - marked_trips;
	run.sums.last_at = marked_at = now;
	marked_trips = kluster_round_trips;
	return now;
}

static void
forget_statement(void)
{
	kluster_clear_run(&run);
	state = UNNAMED;
	own_query = NULL;
}

/* Another statement begins, or the transaction has ended. */
static void
close_statement(void)
{
	if (state == UNNAMED)
		return;
	if (state != STARTED)
		kluster_record_run(&run);
	forget_statement();
}

/* Functions also run outside of statements, such as for a domain in a parameter. Their queries have other texts. */
static bool
is_of_client(const char *source)
{
	if (is_inside || is_committing || MyBackendType != B_BACKEND || debug_query_string == NULL ||
		source == NULL || (source != debug_query_string && strcmp(source, debug_query_string) != 0))
		return false;
	if (is_on)
		kluster_follow_role();
	if (is_on && kluster_is_tracked_session())
		return true;
	close_statement();
	kluster_forget_session_rows();
	marked_trips = kluster_round_trips;
	return false;
}

/* The plan of a cursor that is held is run by the commit. */
static bool
is_in_portal(const char *source)
{
	return ActivePortal != NULL && (ActivePortal->cursorOptions & CURSOR_OPT_HOLD) == 0 &&
		   is_of_client(source);
}

/* A portal was made by the message Bind, which can have waited for locks without any other event. */
static void
name_statement(KlusterReading reading)
{
	close_statement();
	skip_until(ActivePortal->creation_time);
	kluster_identify_run(&run, written.start, written.length, reading);
	kluster_watch_shards(&run, marked_at);
}

/* A portal of such a query may stay open for long, and its end does nothing more. */
static bool
only_reads(const QueryDesc *query)
{
	return query->operation == CMD_SELECT && !query->plannedstmt->hasModifyingCTE;
}

static bool
has_remote_transaction(void)
{
	return kluster_current_transaction()->name[0] != '\0';
}

static void
take_example(QueryDesc *query, TimestampTz now)
{
	kluster_spend_allowance(1, now);
	run.example = kluster_capture_example(query, written.start, written.length);
	skip_until(GetCurrentTimestamp());
}

/* Outside of a transaction block, the statement stays open for its commit. */
static void
complete_statement(MemoryContext finished, TimestampTz now)
{
	if (kluster_add_rows_read(&run, finished, now))
		skip_until(GetCurrentTimestamp());
	state = DONE;
	own_query = NULL;
	is_inside = false;
	if (IsTransactionBlock() && !ends_transaction)
		close_statement();
}

void
kluster_track_parsed(const ParseState *parser)
{
	/* Only the message Parse, which accepts parameters, ends here. Otherwise the next step takes this time too. */
	if (!parser->p_paramref_hook || !is_of_client(parser->p_sourcetext))
		return;
	close_statement();
	skip_until(GetCurrentStatementStartTimestamp());
	(void) mark();
}

/* Rules can add queries to a statement, or replace it. */
static bool
stands_for_statement(const PlannedStmt *planned)
{
	return planned->canSetTag ||
		   (ActivePortal != NULL && ActivePortal->stmts != NIL && linitial(ActivePortal->stmts) == planned &&
			PortalGetPrimaryStmt(ActivePortal) == NULL);
}

bool
kluster_track_start(QueryDesc *query)
{
	/* The text of a cursor is that of the whole message. */
	if (is_inside && utility == T_DeclareCursorStmt && ActivePortal != NULL &&
		ActivePortal->status == PORTAL_DEFINED && strcmp(query->sourceText, written.whole) == 0)
	{
		query->plannedstmt->stmt_location = (int) (written.start - written.whole);
		query->plannedstmt->stmt_len = written.length;
		ActivePortal->cursorOptions |= DECLARED_BY_CLIENT;
	}
	/* It has the address of a query that has never run. */
	if (query == own_query)
		own_query = NULL;
	if (!stands_for_statement(query->plannedstmt) || !is_in_portal(query->sourceText))
		return false;
	written = kluster_source_of(query->plannedstmt, query->sourceText);
	kluster_note_begun(&written);
	name_statement(KLUSTER_READ_ALL);
	state = STARTED;
	own_query = query;
	utility = T_Invalid;
	ends_transaction = false;
	is_inside = true;
	return true;
}

void
kluster_track_started(QueryDesc *query)
{
	/* The time of the message Bind is taken here. A simple query has none; its portal is invisible. */
	TimestampTz now = ActivePortal->visible ? mark() : marked_at;

	/* Already now, because a statement that never ends in time needs its plan most. */
	if (kluster_wants_example(&run, now))
		take_example(query, mark());
	is_inside = false;
}

static void
end_pause(void *argument)
{
	Paused *pause = argument;

	dlist_delete(&pause->link);
	if (pause->query != NULL)
		kluster_record_run(&pause->run);
}

static Paused *
find_pause(const QueryDesc *query)
{
	dlist_iter at;

	dlist_foreach(at, &paused) if (GetMemoryChunkContext(dlist_container(Paused, link, at.cur)) ==
								   query->estate->es_query_cxt) return dlist_container(Paused, link, at.cur);
	return NULL;
}

static void
pause_statement(const QueryDesc *query, TimestampTz now)
{
	Paused *pause = find_pause(query);

	(void) kluster_add_rows_read(&run, NULL, now);
	if (pause == NULL)
	{
		pause = MemoryContextAlloc(query->estate->es_query_cxt, sizeof(Paused));
		pause->end = (MemoryContextCallback){end_pause, pause};
		MemoryContextRegisterResetCallback(query->estate->es_query_cxt, &pause->end);
		dlist_push_head(&paused, &pause->link);
	}
	pause->query = query;
	pause->run = run;
	run.example = NULL;
	forget_statement();
	is_inside = false;
}

static void
resume_statement(const QueryDesc *query)
{
	Paused *pause = find_pause(query);

	close_statement();
	skip_until(GetCurrentStatementStartTimestamp());
	if (pause == NULL || pause->query == NULL)
	{
		name_statement(KLUSTER_READ_ALL);
		return;
	}
	kluster_clear_run(&run);
	run = pause->run;
	run.is_fetch = true;
	pause->query = NULL;
	kluster_watch_shards(&run, marked_at);
}

bool
kluster_track_run(QueryDesc *query, ScanDirection direction)
{
	if (is_inside || ScanDirectionIsNoMovement(direction) ||
		(own_query != query && !(query->plannedstmt->canSetTag && is_in_portal(query->sourceText))))
		return false;
	written = kluster_source_of(query->plannedstmt, query->sourceText);
	if (own_query != query)
		resume_statement(query);
	skip_until(GetCurrentStatementStartTimestamp());
	state = RUNNING;
	own_query = query;
	utility = T_Invalid;
	ends_transaction = false;
	is_inside = true;
	return true;
}

/* The cursor of a function has the values of its variables, which the caller must not see if it is SECURITY DEFINER. */
static bool
fetches_own_cursor(void)
{
	return utility == T_FetchStmt && ActivePortal != NULL &&
		   (ActivePortal->cursorOptions & DECLARED_BY_CLIENT) != 0;
}

/* The plan of these utility statements is that of their query. */
static void
consider_inner(QueryDesc *query)
{
	if (is_inside && (utility == T_ExecuteStmt || utility == T_CopyStmt || fetches_own_cursor()) &&
		query->sourceText != NULL && strcmp(query->sourceText, written.whole) == 0 &&
		kluster_wants_example(&run, mark()))
		take_example(query, marked_at);
}

static void
complete_query(QueryDesc *query, bool is_paused)
{
	TimestampTz now = mark();

	run.sums.rows += query->estate->es_processed;
	if (kluster_wants_example(&run, now))
		take_example(query, now);
	if (is_paused)
		pause_statement(query, now);
	else
		complete_statement(query->estate->es_query_cxt, now);
	/* set_config() can change the role, like SET ROLE. */
	kluster_follow_role();
	/* Its commit has nothing to do. */
	if (only_reads(query) && !has_remote_transaction() && !TransactionIdIsValid(GetTopTransactionIdIfAny()))
		close_statement();
}

void
kluster_track_ran(QueryDesc *query, uint64 count, bool is_outermost)
{
	if (!only_reads(query))
		is_inside = is_inside && !is_outermost;
	else if (is_outermost)
		complete_query(query, count != 0 && query->estate->es_processed == count);
	else
		consider_inner(query);
}

bool
kluster_track_finish(const QueryDesc *query)
{
	if (is_inside || state != RUNNING || own_query != query)
		return false;
	is_inside = true;
	return true;
}

void
kluster_track_finished(QueryDesc *query, bool is_outermost)
{
	if (is_outermost)
		complete_query(query, false);
	else if (!only_reads(query))
		consider_inner(query);
}

/* The end of a failed transaction has no events. */
static bool
will_end_transaction(const Node *statement)
{
	TransactionStmtKind kind;

	if (!IsA(statement, TransactionStmt) || IsAbortedTransactionBlockState())
		return false;
	kind = ((const TransactionStmt *) statement)->kind;
	return kind == TRANS_STMT_COMMIT || kind == TRANS_STMT_ROLLBACK || kind == TRANS_STMT_PREPARE;
}

bool
kluster_track_utility(const PlannedStmt *planned, const char *source)
{
	bool has_secret_argument;

	if (!planned->canSetTag || !is_in_portal(source))
		return false;
	written = kluster_source_of(planned, source);
	kluster_note_begun(&written);
	has_secret_argument =
		IsA(planned->utilityStmt, ExecuteStmt) && kluster_mentions_password(written.start, written.length);
	name_statement(kluster_find_named_query(planned->utilityStmt, &written));
	run.identity.form.has_secret |= has_secret_argument;
	state = RUNNING;
	utility = nodeTag(planned->utilityStmt);
	ends_transaction = will_end_transaction(planned->utilityStmt);
	is_inside = true;
	return true;
}

void
kluster_track_utility_done(const QueryCompletion *completion)
{
	TimestampTz now = mark();

	run.sums.rows = completion != NULL ? completion->nprocessed : 0;
	/* Its text is that of its executions, and it is none of them. */
	if (utility == T_PrepareStmt)
	{
		forget_statement();
		is_inside = false;
		return;
	}
	complete_statement(NULL, now);
	/* After SET ROLE, because the next statement may fail before it can be asked. */
	kluster_follow_role();
	/* No commit follows, and the next message may come much later. */
	if (utility == T_TransactionStmt && !ends_transaction)
		close_statement();
}

void
kluster_track_escape(void)
{
	state = RUNNING;
	is_inside = false;
}

/* The commit of several statements that have no BEGIN. */
static void
name_commit(void)
{
	kluster_identify_run(&run, "COMMIT", strlen("COMMIT"), KLUSTER_READ_ALL);
	state = DONE;
}

/* Makes the statement that has failed the current one; false if the error belongs to none. */
static bool
find_failed(const ErrorData *error)
{
	KlusterSource rest;

	if (state == RUNNING || is_inside)
		return true;
	if (is_committing)
		return state == DONE;
	rest = kluster_rest_of_message();
	/* PostgreSQL runs its deferred triggers before it announces the commit. A timeout of an idle session is fatal. */
	if (rest.length == 0)
		return state == DONE && error->elevel == ERROR;
	if (!is_on || !kluster_is_tracked_session())
		return false;
	/* It has failed in parsing or planning. */
	close_statement();
	kluster_identify_run(&run, rest.start, rest.length,
						 error->sqlerrcode == ERRCODE_SYNTAX_ERROR ? KLUSTER_READ_FAULTY
																   : KLUSTER_READ_FIRST);
	return true;
}

void
kluster_track_message(const ErrorData *message)
{
	if (message->elevel < ERROR || (message->elevel == ERROR && is_inside) || MyBackendType != B_BACKEND ||
		!IsNormalProcessingMode() || proc_exit_inprogress || in_error_recursion_trouble() ||
		!find_failed(message))
		return;
	if (debug_query_string != NULL)
		skip_until(GetCurrentStatementStartTimestamp());
	else if (!is_committing)
		skip_until(GetCurrentTimestamp());
	(void) mark();
	kluster_record_failure(&run, message);
	forget_statement();
	is_inside = false;
}

void
kluster_track_commit(void)
{
	if (is_inside || MyBackendType != B_BACKEND)
		return;
	is_committing = true;
	if (state != DONE)
		forget_statement();
	if (state != DONE && is_on && has_remote_transaction() && kluster_is_tracked_session())
		name_commit();
	/* The message Sync has no text, and the client decides when it comes. */
	if (state == DONE && debug_query_string == NULL)
		skip_until(GetCurrentTimestamp());
}

void
kluster_track_transaction_end(bool committed)
{
	kluster_end_former_roles(committed);
	if (is_inside || MyBackendType != B_BACKEND)
		return;
	/* The abort after the error of a later message is not the end of this statement. */
	if (state == RUNNING || (state == DONE && (is_committing || ends_transaction)))
		(void) mark();
	/* PostgreSQL shows only those errors to the hook that it writes to its log. */
	if (!committed && (state == RUNNING || (state == DONE && is_committing)))
		kluster_record_failure(&run, NULL);
	else
		close_statement();
	forget_statement();
	is_committing = false;
	marked_trips = kluster_round_trips;
}
