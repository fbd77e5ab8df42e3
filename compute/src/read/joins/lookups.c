/*
 * lookups.c: decides when a scan and the other partitions ask, and for how many keys.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "read/joins/lookup_batch.h"
#include "table/mirrors.h"

/* Requests become smaller if less than one of so many keys is used: a subquery may be needed for few rows only. */
#define KEYS_FOR_A_USE 16

/* This is judged after so many requests, because partitions that are read side by side use theirs at the same time. */
#define REQUESTS_TO_JUDGE 8

KlusterLookups *
kluster_make_lookups(void)
{
	KlusterLookups *lookups = palloc0(sizeof(KlusterLookups));

	lookups->memory =
		AllocSetContextCreate(CurrentMemoryContext, "kluster answers", ALLOCSET_START_SMALL_SIZES);
	lookups->current = KLUSTER_NOT_ASKED;
	lookups->size = kluster_lookup_batch_size();
	return lookups;
}

/* Learns from the last request, and makes room for the next one. */
static void
prepare_request(KlusterLookups *lookups)
{
	Size bytes = MemoryContextMemAllocated(lookups->memory, false);
	Size room = work_mem * (Size) 1024 / 4;

	if (lookups->is_full && lookups->used * 2 > lookups->asked && bytes <= room)
		lookups->size = Min(lookups->size * 2, kluster_lookup_batch_size());
	lookups->is_full = false;
	if (lookups->requests == REQUESTS_TO_JUDGE)
	{
		if (lookups->used * KEYS_FOR_A_USE < lookups->asked)
			lookups->size = Max(lookups->asked / REQUESTS_TO_JUDGE / KLUSTER_SHRINKING, 2);
		lookups->requests = lookups->asked = lookups->used = 0;
	}
	if (bytes > room / lookups->neighbours)
		kluster_forget_answers(lookups);
}

/* Can another partition get answers now, without losing rows that it is returning? */
static bool
can_ask_beside(const KlusterScan *other, const KlusterScan *scan)
{
	const PlanState *node = &other->node->ss.ps;

	return other != scan && other->lookups->may_ask_early && other->lookups->pause == 0 &&
		   other->result == NULL &&
		   (other->done || other->lookups->current == KLUSTER_NOT_ASKED || node->chgParam != NULL) &&
		   equal(((ForeignScan *) node->plan)->fdw_exprs,
				 ((ForeignScan *) scan->node->ss.ps.plan)->fdw_exprs);
}

static bool
take_first(const char *sql, void *argument)
{
	(void) kluster_take_statement(sql, argument);
	return false;
}

/* Sends a request for another partition, if it will need one when it runs next. Otherwise returns NULL. */
static KlusterLookupBatch *
ask_early(KlusterScan *scan)
{
	KlusterConnection *(*connect)(void *argument) = scan->query->connect;
	KlusterLookupBatch *batch = kluster_make_lookup_batch(scan);

	scan->query->connect = NULL;
	kluster_pending_statements(scan, take_first, batch);
	if (batch->statements != NIL)
	{
		batch = kluster_make_lookup_batch(scan);
		scan->lookups->current = KLUSTER_NOT_ASKED;
		prepare_request(scan->lookups);
		kluster_pending_statements(scan, kluster_take_statement, batch);
		kluster_send_lookup_batch(batch);
	}
	scan->query->connect = connect;
	return batch->result == NULL ? NULL : batch;
}

/* Lets each other shard work for one of the partitions meanwhile. Returns their requests. */
static List *
ask_other_shards(const KlusterScan *scan)
{
	List *busy = list_make1_oid(kluster_reading_shard(scan->shard));
	List *batches = NIL;
	ListCell *cell;

	/* The rows of a partition that sends its statements itself would have to be stored. */
	foreach(cell, scan->lookups->partitions->scans)
	{
		const KlusterScan *other = lfirst(cell);

		if (other->result != NULL && !other->done)
			busy = lappend_oid(busy, kluster_reading_shard(other->shard));
	}
	foreach(cell, scan->lookups->may_ask_early ? scan->lookups->partitions->scans : NIL)
	{
		KlusterScan *other = lfirst(cell);
		uint32 shard = kluster_reading_shard(other->shard);
		KlusterLookupBatch *batch =
			!list_member_oid(busy, shard) && can_ask_beside(other, scan) ? ask_early(other) : NULL;

		if (batch == NULL)
			continue;
		batches = lappend(batches, batch);
		busy = lappend_oid(busy, shard);
	}
	return batches;
}

/* Returns the number of the statement's answer. */
static int
ask(KlusterScan *scan, const char *sql)
{
	MemoryContext caller = MemoryContextSwitchTo(scan->context);
	KlusterLookupBatch *batch = kluster_make_lookup_batch(scan);
	int number;
	ListCell *cell;

	prepare_request(scan->lookups);
	batch->has_repeats = scan->lookups->sources == NIL;
	if (kluster_take_statement(sql, batch) && scan->lookups->sources != NIL)
		kluster_next_statements(scan, kluster_take_statement, batch);
	kluster_send_lookup_batch(batch);
	foreach(cell, batch->result == NULL ? NIL : lcons(batch, ask_other_shards(scan)))
		kluster_receive_lookup_batch(lfirst(cell));
	number = kluster_number_of_answer(scan->lookups, linitial(batch->statements));
	MemoryContextSwitchTo(caller);
	MemoryContextReset(scan->context);
	return number;
}

static void
find_answer(KlusterScan *scan)
{
	KlusterLookups *lookups = scan->lookups;
	const char *sql = kluster_query_fill(scan->query, scan->node->ss.ps.ps_ExprContext);
	KlusterAnswer *answer;

	lookups->current = kluster_number_of_answer(lookups, kluster_asked_statement(lookups, sql));
	if (lookups->current < 0 && lookups->pause > 0)
		lookups->pause--;
	else if (lookups->current < 0 && !scan->query->lacks_estimate && !scan->query->has_error)
		lookups->current = ask(scan, sql);
	if (lookups->current < 0)
		return;
	answer = list_nth(lookups->answers, lookups->current);
	lookups->used += !answer->is_used;
	answer->is_used = true;
	lookups->next_row = 0;
}

bool
kluster_find_answer(KlusterScan *scan)
{
	if (scan->lookups->current == KLUSTER_NOT_ASKED)
	{
		KlusterConnection *(*connect)(void *argument) = scan->query->connect;

		/* Writing a statement must not cost a round trip itself. */
		scan->query->connect = NULL;
		find_answer(scan);
		scan->query->connect = connect;
	}
	return scan->lookups->current != KLUSTER_NO_ANSWER;
}

KlusterFetch
kluster_fetch_answer(KlusterScan *scan, char ***values, unsigned long **lengths)
{
	KlusterLookups *lookups = scan->lookups;
	const KlusterAnswer *answer;
	const KlusterRow *row;

	if (!kluster_find_answer(scan))
		return KLUSTER_LATER;
	answer = list_nth(lookups->answers, lookups->current);
	if (lookups->next_row == list_length(answer->rows))
		return KLUSTER_END;
	row = list_nth(answer->rows, lookups->next_row++);
	*values = row->values;
	*lengths = row->lengths;
	return KLUSTER_ROW;
}
