/*
 * example.c: explains a query after it has run.
 */
#include "postgres.h"

#include "access/xact.h"
#include "mb/pg_wchar.h"
#include "nodes/params.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/resowner.h"

#include "activity/statements/example.h"
#include "activity/statements/form.h"
#include "base/caught.h"
#include "base/compat.h"
#include "base/shared_memory.h"

#define PLACES 256
#define CUT " ..."

/* In bytes. A list of keys in one statement for a shard must not take the room of the rest of the plan. */
#define LONGEST_LINE 3000
#define LONGEST_VALUE 500

typedef struct Tray
{
	slock_t lock;
	int count;
	KlusterExample examples[PLACES];
} Tray;

static Tray *tray = NULL;

static void
begin(void)
{
	bool found;

	tray = ShmemInitStruct("kluster examples", sizeof(Tray), &found);
	if (found)
		return;
	SpinLockInit(&tray->lock);
	tray->count = 0;
}

void
kluster_examples_init(void)
{
	kluster_share(sizeof(Tray), NULL, begin);
}

static void
append_cut(StringInfo out, const char *text, int length, int most)
{
	appendBinaryStringInfo(out, text,
						   length <= most ? length : pg_mbcliplen(text, length, most - strlen(CUT)));
	if (length > most)
		appendStringInfoString(out, CUT);
}

static void
store_cut(char *to, int room, const StringInfoData *text)
{
	StringInfoData cut;

	initStringInfo(&cut);
	append_cut(&cut, text->data, text->len, room - 1);
	memcpy(to, cut.data, cut.len + 1);
}

static void
describe_plan(KlusterExample *example, QueryDesc *query)
{
	ExplainState *explain = NewExplainState();
	StringInfoData plan;
	char *rest = NULL;

	ExplainBeginOutput(explain);
	ExplainPrintPlan(explain, query);
	ExplainEndOutput(explain);
	initStringInfo(&plan);
	for (char *line = strtok_r(explain->str->data, "\n", &rest); line != NULL;
		 line = strtok_r(NULL, "\n", &rest))
	{
		appendStringInfoString(&plan, plan.len > 0 ? "\n" : "");
		append_cut(&plan, line, strlen(line), LONGEST_LINE);
	}
	store_cut(example->plan, sizeof(example->plan), &plan);
}

/* In the whole values, because a plan can show more of them than the statement. */
static bool
has_password(ParamListInfo parameters)
{
	const char *values = parameters == NULL ? NULL : BuildParamLogString(parameters, NULL, -1);

	return values != NULL && kluster_mentions_password(values, strlen(values));
}

static void
describe(KlusterExample *example, QueryDesc *query, const char *text, int length)
{
	const char *values =
		query->params == NULL ? NULL : BuildParamLogString(query->params, NULL, LONGEST_VALUE);
	StringInfoData statement;

	example->statement[0] = example->plan[0] = '\0';
	if (has_password(query->params))
		return;
	for (; length > 0 && isspace((unsigned char) *text); length--)
		text++;
	initStringInfo(&statement);
	append_cut(&statement, text, length, sizeof(example->statement) * 3 / 4);
	if (values != NULL && values[0] != '\0')
		appendStringInfo(&statement, "\n-- parameters: %s", values);
	store_cut(example->statement, sizeof(example->statement), &statement);
	describe_plan(example, query);
}

/* In a subtransaction, because it calls the output functions of types, which can do anything. */
static bool
try_to_describe(KlusterExample *example, QueryDesc *query, const char *text, int length)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	ErrorData *volatile failure = NULL;

	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		describe(example, query, text, length);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		failure = CopyErrorData();
		kluster_dismiss_error(held);
		RollbackAndReleaseCurrentSubTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	if (failure != NULL && failure->sqlerrcode == ERRCODE_QUERY_CANCELED)
		ReThrowError(failure);
	return failure == NULL;
}

static void
copy_example(KlusterExample *to, const KlusterExample *from)
{
	memcpy(to, from, offsetof(KlusterExample, statement) + strlen(from->statement) + 1);
	strcpy(to->plan, from->plan);
}

KlusterExample *
kluster_capture_example(QueryDesc *query, const char *text, int length)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster example", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	KlusterExample *example = palloc(sizeof(KlusterExample));
	KlusterExample *kept = NULL;

	if (try_to_describe(example, query, text, length))
	{
		kept = MemoryContextAlloc(TopMemoryContext, sizeof(KlusterExample));
		copy_example(kept, example);
	}
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
	return kept;
}

/* The place of the same statement, a free one, or that of the fastest call. */
static KlusterExample *
place_for(uint64 id)
{
	KlusterExample *fastest = &tray->examples[0];

	for (int i = 0; i < tray->count; i++)
		if (tray->examples[i].id == id)
			return &tray->examples[i];
		else if (tray->examples[i].time < fastest->time)
			fastest = &tray->examples[i];
	if (tray->count == PLACES)
		return fastest;
	tray->examples[tray->count].time = 0;
	return &tray->examples[tray->count++];
}

bool
kluster_hand_in_example(const KlusterExample *example)
{
	KlusterExample *place;
	bool has_place;

	SpinLockAcquire(&tray->lock);
	place = place_for(example->id);
	if (place->time <= example->time)
		copy_example(place, example);
	has_place = place->id == example->id;
	SpinLockRelease(&tray->lock);
	return has_place;
}

List *
kluster_take_examples(void)
{
	List *examples = NIL;
	bool is_taken = true;

	while (is_taken && list_length(examples) < PLACES)
	{
		KlusterExample *example = palloc(sizeof(KlusterExample));

		SpinLockAcquire(&tray->lock);
		is_taken = tray->count > 0;
		if (is_taken)
			copy_example(example, &tray->examples[--tray->count]);
		SpinLockRelease(&tray->lock);
		if (is_taken)
			examples = lappend(examples, example);
	}
	return examples;
}
