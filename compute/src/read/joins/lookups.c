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
#include "read/consistent_read.h"
#include "read/indexes/locking_search.h"
#include "read/indexes/ranges.h"
#include "read/joins/lookups.h"
#include "read/joins/request.h"
#include "read/joins/text_map.h"
#include "read/relation.h"
#include "read/snapshot_scan.h"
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

/* A request in the making. */
typedef struct Batch
{
	KlusterScan *scan;
	KlusterConnection *connection;
	List *statements;
	text_map_hash *known;
	Size bytes;
	MemoryContext memory;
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

	if (number_of(lookups, sql) < 0 && text_map_lookup(batch->known, sql) == NULL &&
		!batch->scan->query->lacks_estimate)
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
	KlusterAsking asking = {
		.relid = list_length(scan->relids) == 1 ? linitial_oid(scan->relids) : InvalidOid,
		.has_aggregates =
			contain_agg_clause((Node *) ((ForeignScan *) scan->node->ss.ps.plan)->fdw_scan_tlist),
		/* A key has one row at most. */
		.bound = scan->is_one_row || scan->lookups->has_portions ? 0 : bound_of(scan->lookups),
		.index = index_of(scan),
		.is_by_statement = scan->lookups->is_by_statement || scan->lookups->has_portions,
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
	lookups->size = Max(keys / SHRINKING, 2);
	if (keys <= 2)
		lookups->pause = 1 << Min(lookups->overflows, MOST_DOUBLINGS);
	lookups->overflows += keys <= 2;
}

/* Returns false if the rows cannot be kept. */
static bool
receive(const KlusterScan *scan, KlusterResult *result, const KlusterRequest *request, KlusterAnswer *answers)
{
	KlusterLookups *lookups = scan->lookups;
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		int number = kluster_statement_of(request, values, lengths);
		MemoryContext caller;

		CHECK_FOR_INTERRUPTS();
		if (number < 0)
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
		if (MemoryContextMemAllocated(lookups->memory, false) > work_mem * (Size) 1024)
		{
			note_overflow(lookups, request->count);
			return false;
		}
		KLUSTER_ASSERT(number < request->count);
		caller = MemoryContextSwitchTo(lookups->memory);
		answers[number].rows = lappend(answers[number].rows, copy_row(request->fields, values, lengths));
		MemoryContextSwitchTo(caller);
	}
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

static void
send_batch(Batch *batch, const KlusterAsking *asking)
{
	KlusterScan *scan = batch->scan;
	KlusterLookups *lookups = scan->lookups;
	ResourceOwner owner = CurrentResourceOwner;
	KlusterRequest request;
	KlusterAnswer *answers;
	KlusterResult *result;

	batch->connection = kluster_scan_connection(scan, kluster_access_of(scan));
	request = kluster_make_request(batch->statements, asking);
	if (request.count < list_length(batch->statements))
		lookups->size = request.count;
	answers = MemoryContextAllocZero(lookups->memory, sizeof(KlusterAnswer) * request.count);
	CurrentResourceOwner = scan->owner;
	result = kluster_query_start(batch->connection, request.sql, scan->level);
	CurrentResourceOwner = owner;
	if (receive(scan, result, &request, answers))
	{
		keep_answers(lookups, batch->statements, answers, request.count);
		lookups->is_full = request.count == lookups->size;
		lookups->requests++;
		lookups->asked += request.count;
	}
	else
		forget_answers(lookups);
	kluster_close(result);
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

/* Returns the number of the statement's answer. */
static int
ask(KlusterScan *scan, const char *sql)
{
	KlusterLookups *lookups = scan->lookups;
	MemoryContext caller = MemoryContextSwitchTo(scan->context);
	Batch batch = {.scan = scan, .memory = scan->context, .known = text_map_create(scan->context, 16, NULL)};
	KlusterAsking asking = asking_of(&batch);
	int number;

	prepare_request(lookups);
	if (take_statement(sql, &batch))
		kluster_next_statements(scan, take_statement, &batch);
	if (list_length(batch.statements) > 1 || asking.bound > 0)
		send_batch(&batch, &asking);
	number = number_of(lookups, linitial(batch.statements));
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
