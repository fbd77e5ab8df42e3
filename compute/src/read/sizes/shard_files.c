/*
 * shard_files.c: the sizes of the files and indexes on the shards (see shard_files.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "read/sizes/shard_files.h"
#include "remote/statements/metadata.h"

/* In ms; a loop in a function that watches a table sees it grow. */
#define TRUSTED_FOR 5000

typedef enum Subject
{
	FILES,
	INDEXES
} Subject;

static const char *const questions[] = {
	[FILES] = "SELECT NAME, FILE_SIZE FROM information_schema.INNODB_TABLESPACES",
	[INDEXES] = "SELECT CONCAT(database_name, '/', table_name, '/', index_name), stat_value"
				" FROM mysql.innodb_index_stats WHERE stat_name = 'size'",
};

typedef struct Entry
{
	char *name;
	int64 size;
} Entry;

typedef struct Answer
{
	uint32 shard;
	Subject subject;
	TimestampTz received_at;
	MemoryContext memory;
	List *entries; /* ordered by name */
} Answer;

/* The answers, and the statement and command that they are for. All end with the transaction. */
typedef struct Known
{
	MemoryContext memory;
	MemoryContextCallback at_end;
	TimestampTz statement;
	CommandId command;
	List *answers;
} Known;

static Known *known = NULL;

static void
forget_all(void *argument)
{
	known = NULL;
}

static void
follow_statement(void)
{
	MemoryContext memory;

	if (known != NULL && known->statement == GetCurrentStatementStartTimestamp() &&
		known->command == GetCurrentCommandId(false))
		return;
	if (known != NULL)
		MemoryContextDelete(known->memory);
	memory = AllocSetContextCreate(TopTransactionContext, "kluster sizes", ALLOCSET_SMALL_SIZES);
	known = MemoryContextAlloc(memory, sizeof(Known));
	*known = (Known){.memory = memory,
					 .at_end = {.func = forget_all},
					 .statement = GetCurrentStatementStartTimestamp(),
					 .command = GetCurrentCommandId(false)};
	MemoryContextRegisterResetCallback(memory, &known->at_end);
}

static int
by_name(const ListCell *one, const ListCell *other)
{
	return strcmp(((const Entry *) lfirst(one))->name, ((const Entry *) lfirst(other))->name);
}

static void
name_purpose(void *argument)
{
	errcontext("reading the sizes of tables from shard %u", *(uint32 *) argument);
}

/* Its memory is that of the caller, until the answer is complete. */
static Answer *
ask(uint32 shard, Subject subject)
{
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "kluster sizes", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(memory);
	ErrorContextCallback purpose = {.previous = error_context_stack, .callback = name_purpose, .arg = &shard};
	Answer *answer = palloc(sizeof(Answer));
	ListCell *cell;

	*answer = (Answer){.shard = shard, .subject = subject, .memory = memory};
	error_context_stack = &purpose;
	answer->entries = kluster_rows(kluster_ddl_connection(shard), questions[subject]);
	error_context_stack = purpose.previous;
	foreach(cell, answer->entries)
	{
		char **row = lfirst(cell);
		Entry *entry = palloc(sizeof(Entry));

		*entry = (Entry){.name = row[0] == NULL ? "" : row[0], .size = (int64) kluster_number_of(row[1])};
		lfirst(cell) = entry;
	}
	list_sort(answer->entries, by_name);
	answer->received_at = GetCurrentTimestamp();
	MemoryContextSwitchTo(caller);
	return answer;
}

void
kluster_forget_files(uint32 shard)
{
	ListCell *cell;

	if (known == NULL)
		return;
	foreach(cell, known->answers)
	{
		Answer *answer = lfirst(cell);

		if (answer->shard != shard)
			continue;
		known->answers = foreach_delete_current(known->answers, cell);
		MemoryContextDelete(answer->memory);
	}
}

static const List *
entries_of(uint32 shard, Subject subject)
{
	MemoryContext caller;
	Answer *answer = NULL;
	ListCell *cell;

	follow_statement();
	foreach(cell, known->answers)
		if (((Answer *) lfirst(cell))->shard == shard && ((Answer *) lfirst(cell))->subject == subject)
			answer = lfirst(cell);
	if (answer != NULL &&
		!TimestampDifferenceExceeds(answer->received_at, GetCurrentTimestamp(), TRUSTED_FOR))
		return answer->entries;
	if (answer != NULL)
		kluster_forget_files(shard);
	answer = ask(shard, subject);
	MemoryContextSetParent(answer->memory, known->memory);
	caller = MemoryContextSwitchTo(known->memory);
	known->answers = lappend(known->answers, answer);
	MemoryContextSwitchTo(caller);
	return answer->entries;
}

/* Adds the entries whose names have the same first `length` bytes. With its final zero, a name matches only itself. */
static int64
sum_of(const List *entries, const char *name, size_t length)
{
	int low = 0;
	int high = list_length(entries);
	int64 sum = KLUSTER_NO_SIZE;

	while (low < high)
	{
		int middle = low + (high - low) / 2;

		if (strcmp(((const Entry *) list_nth(entries, middle))->name, name) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < list_length(entries); low++)
	{
		const Entry *entry = list_nth(entries, low);

		if (strncmp(entry->name, name, length) != 0)
			break;
		sum = Max(sum, 0) + entry->size;
	}
	return sum;
}

int64
kluster_file_size(uint32 shard, const KlusterTableShape *place)
{
	char *name = psprintf("%s/%s", place->database, place->table);
	const List *files = entries_of(shard, FILES);
	int64 size = sum_of(files, name, strlen(name) + 1);

	if (size != KLUSTER_NO_SIZE)
		return size;
	/* A foreign table can lead to a table that MySQL has partitioned. */
	name = psprintf("%s#p#", name);
	return sum_of(files, name, strlen(name));
}

int64
kluster_index_pages(uint32 shard, const KlusterTableShape *place, const char *index)
{
	char *name = psprintf("%s/%s/%s", place->database, place->table, index);

	return sum_of(entries_of(shard, INDEXES), name, strlen(name) + 1);
}

int64
kluster_database_file_size(uint32 shard, const char *database)
{
	char *beginning = psprintf("%s_$$_", database);
	int64 size = sum_of(entries_of(shard, FILES), beginning, strlen(beginning));

	return Max(size, 0);
}
