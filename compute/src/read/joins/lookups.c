/*
 * lookups.c: sends the requests of a scan, and keeps their answers within work_mem.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "base/caught.h"
#include "read/consistent_read.h"
#include "read/indexes/locking_search.h"
#include "read/indexes/ranges.h"
#include "read/joins/lookups.h"
#include "read/joins/request.h"
#include "read/joins/text_map.h"
#include "read/relation.h"
#include "read/snapshot_scan.h"
#include "remote/connections/settle.h"
#include "table/mirrors.h"
#include "table/table_shape.h"

/* In bytes; the statements of one request. */
#define MOST_TEXT (1024 * 1024)

/* Requests become smaller if less than one of so many keys is used: a subquery may be needed for few rows only. */
#define KEYS_FOR_A_USE 16

/* This is judged after so many requests, because partitions that are read side by side use theirs at the same time. */
#define REQUESTS_TO_JUDGE 8

/* The factor by which they become smaller. */
#define SHRINKING 8

/* Each time that the rows of two keys are too large, the pause doubles, so many times at most. */
#define MOST_DOUBLINGS 20

/* So many rows for a key take less time than a statement of its own with a limit. */
#define FEW_ROWS 8

/* In bytes; the answers of each partition may take so much, however many there are. */
#define LEAST_ANSWERS (128 * 1024)

/* A request in the making. */
typedef struct Batch
{
	KlusterScan *scan;
	KlusterConnection *connection;
	List *statements;
	text_map_hash *known;
	Size bytes;
	MemoryContext memory;
	bool has_repeats; /* several rows need one of its statements */
	KlusterRequest request;
	MemoryContext reply;
	KlusterResult *result; /* NULL: it is not sent */
} Batch;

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

static void
forget_answers(KlusterLookups *lookups)
{
	MemoryContextReset(lookups->memory);
	lookups->numbers = NULL;
	lookups->answers = NIL;
}

static int
number_of(const KlusterLookups *lookups, const char *sql)
{
	const KlusterTextEntry *entry = lookups->numbers == NULL ? NULL : text_map_lookup(lookups->numbers, sql);

	return entry == NULL ? KLUSTER_NO_ANSWER : entry->number;
}

static const char *
statement_of(const KlusterLookups *lookups, const char *filled)
{
	return lookups->has_portions ? kluster_portion_like(lookups->ranges, filled) : filled;
}

static bool
take_statement(const char *filled, void *argument)
{
	Batch *batch = argument;
	const KlusterLookups *lookups = batch->scan->lookups;
	const char *sql = statement_of(lookups, filled);

	if (text_map_lookup(batch->known, sql) != NULL)
		batch->has_repeats = true;
	else if (number_of(lookups, sql) < 0 && !batch->scan->query->lacks_estimate)
	{
		MemoryContext caller = MemoryContextSwitchTo(batch->memory);
		bool found;

		batch->statements = lappend(batch->statements, pstrdup(sql));
		batch->bytes += strlen(sql);
		(void) text_map_insert(batch->known, llast(batch->statements), &found);
		MemoryContextSwitchTo(caller);
	}
	return list_length(batch->statements) < lookups->size &&
		   batch->bytes < Min(MOST_TEXT, work_mem * (Size) 1024 / 4);
}

static const char *
isolate(const char *sql, void *argument)
{
	Batch *batch = argument;

	return IsolationUsesXactSnapshot() ? kluster_isolate_scan(batch->scan, batch->connection, sql)
									   : kluster_locking_search(batch->scan, sql);
}

static int64
bound_of(const KlusterLookups *lookups)
{
	const LimitState *limit = lookups->limit;

	if (lookups->uses_first_row)
		return 1;
	if (limit == NULL || limit->noCount || limit->count > PG_INT32_MAX || limit->offset > PG_INT32_MAX)
		return 0;
	return limit->count + limit->offset;
}

/* The name on the shard of the native index that the planner has counted on; NULL if there is none. */
static const char *
index_of(const KlusterScan *scan)
{
	const List *private = ((ForeignScan *) scan->node->ss.ps.plan)->fdw_private;
	const List *indexes = list_nth(private, KLUSTER_SCAN_INDEXES);
	Relation table;
	bool is_primary;

	if (list_length(scan->relids) != 1 || list_length(indexes) != 1 ||
		intVal(list_nth(private, KLUSTER_SCAN_SEARCHES)))
		return NULL;
	table = table_open(linitial_oid(scan->relids), NoLock);
	is_primary = kluster_remote_primary_key(table) == linitial_oid(indexes);
	table_close(table, NoLock);
	return is_primary ? "PRIMARY" : get_rel_name(linitial_oid(indexes));
}

static KlusterAsking
asking_of(Batch *batch)
{
	const KlusterScan *scan = batch->scan;
	Node *targets = (Node *) ((ForeignScan *) scan->node->ss.ps.plan)->fdw_scan_tlist;
	KlusterAsking asking = {
		.relid = list_length(scan->relids) == 1 ? linitial_oid(scan->relids) : InvalidOid,
		.has_aggregates = contain_agg_clause(targets),
		/* A key has one row at most. */
		.bound = scan->is_one_row || scan->lookups->has_portions ? 0 : bound_of(scan->lookups),
		.has_few_rows = scan->node->ss.ps.plan->plan_rows <= FEW_ROWS && !scan->lookups->has_many_rows &&
						scan->lookups->uses_first_row,
		.index = index_of(scan),
		.is_by_statement =
			scan->lookups->is_by_statement || scan->lookups->has_portions || contain_window_function(targets),
		.adapt = IsolationUsesXactSnapshot() || scan->access == KLUSTER_WRITE ? isolate : NULL,
		.argument = batch,
	};

	for (int i = 0; i < scan->fields; i++)
		asking.fields += scan->kinds[i] == KLUSTER_ONE_FIELD ? 1 : 2;
	if (scan->order != NULL)
		asking.fields = Max(asking.fields, 1) + 1;
	if (scan->lookups->has_portions)
		asking.fields = scan->lookups->ranges->fields;
	return asking;
}

static KlusterRow *
copy_row(int fields, char **values, const unsigned long *lengths)
{
	Size size = sizeof(KlusterRow) + (sizeof(char *) + sizeof(unsigned long)) * fields;
	KlusterRow *row;
	char *text;

	for (int i = 0; i < fields; i++)
		size += lengths[i] + 1;
	row = MemoryContextAllocHuge(CurrentMemoryContext, size);
	row->values = (char **) (row + 1);
	row->lengths = memcpy(row->values + fields, lengths, sizeof(unsigned long) * fields);
	text = (char *) (row->lengths + fields);
	for (int i = 0; i < fields; i++)
	{
		row->values[i] = values[i] == NULL ? NULL : memcpy(text, values[i], lengths[i] + 1);
		text += lengths[i] + 1;
	}
	return row;
}

static void
note_overflow(KlusterLookups *lookups, int keys)
{
	lookups->has_many_rows = true;
	lookups->size = Max(keys / SHRINKING, 2);
	if (keys <= 2)
		lookups->pause = 1 << Min(lookups->overflows, MOST_DOUBLINGS);
	lookups->overflows += keys <= 2;
}

static Size
room_for_answers(const KlusterLookups *lookups)
{
	Size all = work_mem * (Size) 1024;

	return Min(all, Max(2 * all / list_length(lookups->partitions->scans), LEAST_ANSWERS));
}

/* Returns false if the rows cannot be kept. */
static bool
receive(const KlusterScan *scan, KlusterResult *result, const KlusterRequest *request, KlusterAnswer *answers)
{
	KlusterLookups *lookups = scan->lookups;
	KlusterAnswer others = {NIL};
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		int number = kluster_statement_of(request, values, lengths);
		KlusterAnswer *answer;
		MemoryContext caller;

		CHECK_FOR_INTERRUPTS();
		if (number == KLUSTER_NO_STATEMENT)
		{
			lookups->is_by_statement = true;
			return false;
		}
		/* Only the scan itself brings rows with long values into their order (long_order.h). */
		if (scan->order != NULL && values[request->fields - 1] != NULL)
		{
			lookups->pause = PG_INT32_MAX;
			return false;
		}
		if (MemoryContextMemAllocated(lookups->memory, false) > room_for_answers(lookups))
		{
			note_overflow(lookups, request->count);
			return false;
		}
		KLUSTER_ASSERT(number < request->count);
		caller = MemoryContextSwitchTo(lookups->memory);
		answer = number == KLUSTER_OTHER_STATEMENTS ? &others : &answers[number];
		answer->rows = lappend(answer->rows, copy_row(request->fields, values, lengths));
		MemoryContextSwitchTo(caller);
	}
	for (int i = 0; i < request->count; i++)
		if (answers[i].rows == NIL)
			answers[i].rows = others.rows;
	return true;
}

static void
keep_answers(KlusterLookups *lookups, const List *statements, KlusterAnswer *answers, int count)
{
	MemoryContext caller = MemoryContextSwitchTo(lookups->memory);

	if (lookups->numbers == NULL)
		lookups->numbers = text_map_create(lookups->memory, count, NULL);
	for (int i = 0; i < count; i++)
	{
		bool found;

		text_map_insert(lookups->numbers, pstrdup(list_nth(statements, i)), &found)->number =
			list_length(lookups->answers);
		lookups->answers = lappend(lookups->answers, &answers[i]);
	}
	MemoryContextSwitchTo(caller);
}

/*
 * The shard may have failed for a key that will never be needed, as in CASE WHEN … THEN (SELECT sum(a / b) …) END. So the scan sends
 * these statements itself. A SELECT that has failed changes nothing in its transaction.
 */
static void
attempt(Batch *batch, void (*step)(Batch *batch))
{
	MemoryContext caller = MemoryContextSwitchTo(batch->reply);
	ResourceOwner owner = CurrentResourceOwner;
	uint32 held = InterruptHoldoffCount;

	PG_TRY();
	{
		step(batch);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		if (ERRCODE_TO_CATEGORY(geterrcode()) != ERRCODE_DATA_EXCEPTION || IsolationUsesXactSnapshot() ||
			kluster_access_of(batch->scan) != KLUSTER_READ)
			PG_RE_THROW();
		kluster_dismiss_error(held);
		if (batch->result != NULL)
			kluster_close(batch->result);
		batch->result = NULL;
		MemoryContextReset(batch->reply);
		kluster_settle(batch->connection, 0);
		forget_answers(batch->scan->lookups);
		batch->scan->lookups->pause = batch->request.count;
	}
	PG_END_TRY();
	CurrentResourceOwner = owner;
	MemoryContextSwitchTo(caller);
}

static void
start_request(Batch *batch)
{
	CurrentResourceOwner = batch->scan->owner;
	batch->result = kluster_query_start(batch->connection, batch->request.sql, batch->scan->level);
}

static void
send_batch(Batch *batch)
{
	KlusterScan *scan = batch->scan;
	KlusterAsking asking = asking_of(batch);

	/* The scan can send a single statement itself, and stream its rows. */
	if (batch->statements == NIL ||
		(list_length(batch->statements) == 1 && !batch->has_repeats && asking.bound == 0))
		return;
	batch->connection = kluster_scan_connection(scan, kluster_access_of(scan));
	batch->request = kluster_make_request(batch->statements, &asking);
	if (batch->request.count < list_length(batch->statements))
		scan->lookups->size = batch->request.count;
	batch->reply = AllocSetContextCreate(batch->memory, "kluster request", ALLOCSET_SMALL_SIZES);
	attempt(batch, start_request);
}

static void
receive_batch(Batch *batch)
{
	KlusterLookups *lookups = batch->scan->lookups;
	int count = batch->request.count;
	KlusterAnswer *answers = MemoryContextAllocZero(lookups->memory, sizeof(KlusterAnswer) * count);

	if (receive(batch->scan, batch->result, &batch->request, answers))
	{
		keep_answers(lookups, batch->statements, answers, count);
		lookups->is_full = count == lookups->size;
		lookups->requests++;
		lookups->asked += count;
	}
	else
		forget_answers(lookups);
	kluster_close(batch->result);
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
			lookups->size = Max(lookups->asked / REQUESTS_TO_JUDGE / SHRINKING, 2);
		lookups->requests = lookups->asked = lookups->used = 0;
	}
	if (bytes > room / lookups->neighbours)
		forget_answers(lookups);
}

static Batch *
make_batch(KlusterScan *scan)
{
	Batch *batch = palloc(sizeof(Batch));

	*batch = (Batch){
		.scan = scan,
		.memory = CurrentMemoryContext,
		.known = text_map_create(CurrentMemoryContext, 16, NULL),
	};
	return batch;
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
	(void) take_statement(sql, argument);
	return false;
}

/* Sends a request for another partition, if it will need one when it runs next. Otherwise returns NULL. */
static Batch *
ask_early(KlusterScan *scan)
{
	KlusterConnection *(*connect)(void *argument) = scan->query->connect;
	Batch *batch = make_batch(scan);

	scan->query->connect = NULL;
	kluster_pending_statements(scan, take_first, batch);
	if (batch->statements != NIL)
	{
		batch = make_batch(scan);
		scan->lookups->current = KLUSTER_NOT_ASKED;
		prepare_request(scan->lookups);
		kluster_pending_statements(scan, take_statement, batch);
		send_batch(batch);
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
		Batch *batch = !list_member_oid(busy, shard) && can_ask_beside(other, scan) ? ask_early(other) : NULL;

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
	Batch *batch = make_batch(scan);
	int number;
	ListCell *cell;

	prepare_request(scan->lookups);
	batch->has_repeats = scan->lookups->sources == NIL;
	if (take_statement(sql, batch) && scan->lookups->sources != NIL)
		kluster_next_statements(scan, take_statement, batch);
	send_batch(batch);
	foreach(cell, batch->result == NULL ? NIL : lcons(batch, ask_other_shards(scan)))
		attempt(lfirst(cell), receive_batch);
	number = number_of(scan->lookups, linitial(batch->statements));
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

	lookups->current = number_of(lookups, statement_of(lookups, sql));
	if (lookups->current < 0 && lookups->pause > 0)
		lookups->pause--;
	else if (lookups->current < 0 && !scan->query->lacks_estimate)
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
