/*
 * lookup_batch.c: sends a request, and keeps its answers within work_mem.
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
#include "read/indexes/ranges.h"
#include "read/joins/lookup_batch.h"
#include "read/joins/text_map.h"
#include "read/relation.h"
#include "read/snapshot_scan.h"
#include "remote/connections/settle.h"
#include "table/table_shape.h"

/* In bytes; the statements of one request. */
#define MOST_TEXT (1024 * 1024)

/* Each time that the rows of two keys are too large, the pause doubles, so many times at most. */
#define MOST_DOUBLINGS 20

/* So many rows for a key take less time than a statement of its own with a limit. */
#define FEW_ROWS 8

/* In bytes; the answers of each partition may take so much, however many there are. */
#define LEAST_ANSWERS (128 * 1024)

KlusterLookupBatch *
kluster_make_lookup_batch(KlusterScan *scan)
{
	KlusterLookupBatch *batch = palloc(sizeof(KlusterLookupBatch));

	*batch = (KlusterLookupBatch){
		.scan = scan,
		.memory = CurrentMemoryContext,
		.known = text_map_create(CurrentMemoryContext, 16, NULL),
	};
	return batch;
}

void
kluster_forget_answers(KlusterLookups *lookups)
{
	MemoryContextReset(lookups->memory);
	lookups->numbers = NULL;
	lookups->answers = NIL;
}

int
kluster_number_of_answer(const KlusterLookups *lookups, const char *sql)
{
	const KlusterTextEntry *entry = lookups->numbers == NULL ? NULL : text_map_lookup(lookups->numbers, sql);

	return entry == NULL ? KLUSTER_NO_ANSWER : entry->number;
}

const char *
kluster_asked_statement(const KlusterLookups *lookups, const char *filled)
{
	return lookups->has_portions ? kluster_portion_like(lookups->ranges, filled) : filled;
}

bool
kluster_take_statement(const char *filled, void *argument)
{
	KlusterLookupBatch *batch = argument;
	const KlusterLookups *lookups = batch->scan->lookups;
	const char *sql = kluster_asked_statement(lookups, filled);

	if (text_map_lookup(batch->known, sql) != NULL)
		batch->has_repeats = true;
	else if (kluster_number_of_answer(lookups, sql) < 0 && !batch->scan->query->lacks_estimate)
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
	KlusterLookupBatch *batch = argument;

	return kluster_isolate_scan(batch->scan, batch->connection, sql);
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
asking_of(KlusterLookupBatch *batch)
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
		.adapt = IsolationUsesXactSnapshot() ? isolate : NULL,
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
	lookups->size = Max(keys / KLUSTER_SHRINKING, 2);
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
attempt(KlusterLookupBatch *batch, void (*step)(KlusterLookupBatch *batch))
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
		if ((ERRCODE_TO_CATEGORY(geterrcode()) != ERRCODE_DATA_EXCEPTION &&
			 geterrcode() != ERRCODE_FEATURE_NOT_SUPPORTED) ||
			IsolationUsesXactSnapshot() || batch->scan->access != KLUSTER_READ)
			PG_RE_THROW();
		kluster_dismiss_error(held);
		if (batch->result != NULL)
			kluster_close(batch->result);
		batch->result = NULL;
		MemoryContextReset(batch->reply);
		kluster_settle(batch->connection, 0);
		kluster_forget_answers(batch->scan->lookups);
		batch->scan->lookups->pause = batch->request.count;
	}
	PG_END_TRY();
	CurrentResourceOwner = owner;
	MemoryContextSwitchTo(caller);
}

static void
start_request(KlusterLookupBatch *batch)
{
	CurrentResourceOwner = batch->scan->owner;
	batch->result = kluster_query_start(batch->connection, batch->request.sql, batch->scan->level);
}

void
kluster_send_lookup_batch(KlusterLookupBatch *batch)
{
	KlusterScan *scan = batch->scan;
	KlusterAsking asking = asking_of(batch);

	/* The scan can send a single statement itself, and stream its rows. */
	if (batch->statements == NIL ||
		(list_length(batch->statements) == 1 && !batch->has_repeats && asking.bound == 0))
		return;
	batch->connection = kluster_scan_connection(scan, scan->access);
	batch->request = kluster_make_request(batch->statements, &asking);
	if (batch->request.count < list_length(batch->statements))
		scan->lookups->size = batch->request.count;
	batch->reply = AllocSetContextCreate(batch->memory, "kluster request", ALLOCSET_SMALL_SIZES);
	attempt(batch, start_request);
}

static void
receive_batch(KlusterLookupBatch *batch)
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
		kluster_forget_answers(lookups);
	kluster_close(batch->result);
}

void
kluster_receive_lookup_batch(KlusterLookupBatch *batch)
{
	attempt(batch, receive_batch);
}
