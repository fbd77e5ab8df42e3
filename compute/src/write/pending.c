/*
 * pending.c: sends the pending changes of a statement before an inner statement can miss them.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "access/htup_details.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "remote/connections/level.h"
#include "write/deferral.h"
#include "write/modify_state.h"
#include "write/pending.h"

/* A running statement that changes rows. */
typedef struct Writer
{
	dlist_node link;
	EState *estate;
	int level;		 /* of its subtransaction */
	bool is_sending; /* sending can run queries itself */
	bool may_batch;
	ErrorData *failure; /* of changes that were sent for an inner statement */
	MemoryContextCallback forget;
} Writer;

/* Outer statements come first. */
static dlist_head writers = DLIST_STATIC_INIT(writers);

/* Counts the calls of volatile functions in SQL or a procedural language that were prepared for execution. */
static uint64 volatile_calls = 0;

static Writer *
find(const EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &writers)
	{
		Writer *writer = dlist_container(Writer, link, at.cur);

		if (writer->estate == estate)
			return writer;
	}
	return NULL;
}

static void
forget(void *argument)
{
	dlist_delete(&((Writer *) argument)->link);
}

static void
add_writer(EState *estate, bool may_batch)
{
	Writer *writer = MemoryContextAlloc(estate->es_query_cxt, sizeof(Writer));

	KLUSTER_ASSERT(find(estate) == NULL);
	*writer = (Writer){.estate = estate,
					   .level = GetCurrentTransactionNestLevel(),
					   .may_batch = may_batch,
					   .forget = {forget, writer}};
	dlist_push_tail(&writers, &writer->link);
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &writer->forget);
}

void
kluster_send_pending(EState *estate)
{
	kluster_send_collected(estate);
	kluster_send_deferred(estate);
}

/* The changes belong to the writer's subtransaction: an inner one must neither roll them back nor hide their error. */
static void
send_for_inner(Writer *writer)
{
	MemoryContext caller = CurrentMemoryContext;
	int before = kluster_write_at_level(Min(writer->level, GetCurrentTransactionNestLevel()));

	writer->is_sending = true;
	PG_TRY();
	{
		kluster_send_pending(writer->estate);
		kluster_await_rows(writer->estate);
	}
	PG_CATCH();
	{
		(void) kluster_write_at_level(before);
		MemoryContextSwitchTo(writer->estate->es_query_cxt);
		writer->failure = CopyErrorData();
		MemoryContextSwitchTo(caller);
		PG_RE_THROW();
	}
	PG_END_TRY();
	(void) kluster_write_at_level(before);
	writer->is_sending = false;
}

/*
 * `command`: the inner statement sees the changes of earlier commands; a STABLE function has the command of its caller.
 * In a subtransaction it gets the changes nevertheless, because they cannot be sent once the shard has its savepoint.
 */
static void
send_outer_changes(CommandId command)
{
	dlist_iter at;

	dlist_foreach(at, &writers)
	{
		Writer *writer = dlist_container(Writer, link, at.cur);

		if (!writer->is_sending &&
			(command > writer->estate->es_output_cid || writer->level < GetCurrentTransactionNestLevel()))
			send_for_inner(writer);
	}
}

void
kluster_begin_copy(EState *estate)
{
	if (find(estate) != NULL)
		return;
	send_outer_changes(InvalidCommandId);
	add_writer(estate, true);
}

bool
kluster_may_batch(EState *estate)
{
	const Writer *writer = find(estate);

	return writer == NULL || writer->may_batch;
}

void
kluster_check_pending(EState *estate)
{
	const Writer *writer = find(estate);

	if (writer != NULL && writer->failure != NULL)
		ReThrowError(writer->failure);
}

static bool
uses_shards(const PlannedStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->rtable)
	{
		const RangeTblEntry *table = lfirst(cell);

		if (table->rtekind == RTE_RELATION &&
			(table->relkind == RELKIND_FOREIGN_TABLE || table->relkind == RELKIND_PARTITIONED_TABLE))
			return true;
	}
	return false;
}

static void
end_batches(EState *estate)
{
	ListCell *cell;

	foreach(cell, estate->es_opened_result_relations)
		((ResultRelInfo *) lfirst(cell))->ri_BatchSize = 1;
}

void
kluster_send_before_query(const QueryDesc *query)
{
	if (!dlist_is_empty(&writers) && uses_shards(query->plannedstmt))
		send_outer_changes(query->snapshot->curcid);
}

uint64
kluster_volatile_calls(void)
{
	return volatile_calls;
}

void
kluster_start_writer(QueryDesc *query, uint64 calls_before)
{
	bool has_parts = query->plannedstmt->hasModifyingCTE;

	if (query->operation == CMD_SELECT && !has_parts)
		return;
	add_writer(query->estate, !has_parts && volatile_calls == calls_before);
	if (!kluster_may_batch(query->estate))
		end_batches(query->estate);
}

/* Functions in C, such as those for sequences and UUIDs, are taken to read no tables. */
static bool
may_see_changes(Oid function)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	Form_pg_proc form;
	bool may;

	if (!HeapTupleIsValid(tuple))
		return false;
	form = (Form_pg_proc) GETSTRUCT(tuple);
	may = form->provolatile == PROVOLATILE_VOLATILE && form->prolang != ClanguageId &&
		  form->prolang != INTERNALlanguageId;
	ReleaseSysCache(tuple);
	return may;
}

void
kluster_count_call(Oid function)
{
	if (function >= FirstNormalObjectId && may_see_changes(function))
		volatile_calls++;
}
