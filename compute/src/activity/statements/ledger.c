/*
 * ledger.c: a set-associative table. The id of a statement selects a set, and each set has its own lock.
 */
#include "postgres.h"

#include "port/atomics.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/timestamp.h"

#include "activity/statements/ledger.h"
#include "base/compat.h"
#include "base/shared_memory.h"

#define NAME "kluster statements"
#define SETS 128
#define WAYS 16

/* The texts of statements in use are sent again, because the metadata server keeps only those that were important lately. */
#define TEXT_MINUTES 15
#define TEXT_GROWTH 8

/* Averages follow about so many of the last calls. */
#define MEMORY 16

typedef struct Line
{
	KlusterExperience experience;
	TimestampTz used_at;
	TimestampTz text_sent_at; /* 0: never */
	uint64 sent_weight;
	KlusterCounts counts;
	char error[KLUSTER_ERROR_ROOM];
	KlusterIdentity identity;
} Line;

typedef struct Set
{
	slock_t lock;
	bool has_counts;
	uint64 ids[WAYS]; /* 0: the line is free, and its memory was never touched */
} Set;

typedef struct Ledger
{
	Set sets[SETS];
	KlusterCounts others[SETS];
	Line lines[SETS][WAYS];
} Ledger;

static Ledger *ledger = NULL;

static void
begin(void)
{
	bool found;

	ledger = ShmemInitStruct(NAME, sizeof(Ledger), &found);
	if (found)
		return;
	memset(ledger, 0, offsetof(Ledger, lines));
	for (int i = 0; i < SETS; i++)
		SpinLockInit(&ledger->sets[i].lock);
}

void
kluster_ledger_init(void)
{
	kluster_share(sizeof(Ledger), NULL, begin);
}

void
kluster_copy_identity(KlusterIdentity *to, const KlusterIdentity *from)
{
	memcpy(to, from, offsetof(KlusterIdentity, form.text) + from->form.length + 1);
}

static Line *
find_line(int set, uint64 id)
{
	for (int way = 0; way < WAYS; way++)
		if (ledger->sets[set].ids[way] == id)
			return &ledger->lines[set][way];
	return NULL;
}

KlusterExperience
kluster_experience_of(uint64 id)
{
	int set = id % SETS;
	KlusterExperience experience = {0};
	const Line *line;

	SpinLockAcquire(&ledger->sets[set].lock);
	line = find_line(set, id);
	if (line != NULL)
		experience = line->experience;
	SpinLockRelease(&ledger->sets[set].lock);
	return experience;
}

static bool
is_less_needed(const Line *line, const Line *other)
{
	uint64 weight = kluster_weight(&line->counts.sums);
	uint64 others = kluster_weight(&other->counts.sums);

	return weight != others ? weight < others : line->used_at < other->used_at;
}

/* NULL if all statements of the set weigh more. */
static Line *
take_line(int set, const KlusterIdentity *identity, uint64 weight)
{
	Line *lines = ledger->lines[set];
	Line *line = find_line(set, 0);

	if (line == NULL)
	{
		line = &lines[0];
		for (int way = 1; way < WAYS; way++)
			if (is_less_needed(&lines[way], line))
				line = &lines[way];
		if (kluster_weight(&line->counts.sums) > weight)
			return NULL;
		kluster_add_counts(&ledger->others[set], &line->counts);
	}
	memset(line, 0, offsetof(Line, identity));
	kluster_copy_identity(&line->identity, identity);
	ledger->sets[set].ids[line - lines] = identity->id;
	return line;
}

static void
learn(KlusterExperience *experience, const KlusterEntry *entry)
{
	const KlusterSums *sums = &entry->sums;

	experience->usual_time = experience->usual_time == 0
								 ? sums->time
								 : (experience->usual_time * (MEMORY - 1) + sums->time) / MEMORY;
	if (entry->is_sample)
	{
		experience->samples = Min(experience->samples + 1, MEMORY);
		experience->usual_rows += (sums->rows_read - experience->usual_rows) / experience->samples;
		experience->sampled_at = sums->last_at;
	}
	if (entry->has_example)
	{
		experience->example_time = sums->time;
		experience->example_at = sums->last_at;
	}
}

void
kluster_enter_call(const KlusterIdentity *identity, const KlusterEntry *entry)
{
	int set = identity->id % SETS;
	Line *line;

	SpinLockAcquire(&ledger->sets[set].lock);
	line = find_line(set, identity->id);
	if (line == NULL)
		line = take_line(set, identity, kluster_weight(&entry->sums));
	kluster_count_one(line != NULL ? &line->counts : &ledger->others[set], &entry->sums);
	ledger->sets[set].has_counts = true;
	if (line != NULL)
	{
		line->used_at = entry->sums.last_at;
		learn(&line->experience, entry);
		if (entry->error != NULL)
			strlcpy(line->error, entry->error, sizeof(line->error));
	}
	SpinLockRelease(&ledger->sets[set].lock);
}

bool
kluster_ledger_has_counts(void)
{
	pg_read_barrier();
	for (int set = 0; set < SETS; set++)
		if (ledger->sets[set].has_counts)
			return true;
	return false;
}

static bool
needs_text(const Line *line)
{
	return line->text_sent_at == 0 || line->used_at - line->text_sent_at > TEXT_MINUTES * USECS_PER_MINUTE ||
		   kluster_weight(&line->counts.sums) > line->sent_weight * TEXT_GROWTH;
}

/* Returns false if the line has no counts. */
static bool
take_counts(int set, int way, Line *copy)
{
	Line *line = &ledger->lines[set][way];
	bool has_counts;

	SpinLockAcquire(&ledger->sets[set].lock);
	has_counts = ledger->sets[set].ids[way] != 0 && line->counts.sums.calls > 0;
	if (has_counts)
	{
		memcpy(copy, line, offsetof(Line, identity));
		kluster_copy_identity(&copy->identity, &line->identity);
		memset(&line->counts, 0, sizeof(line->counts));
		line->error[0] = '\0';
	}
	SpinLockRelease(&ledger->sets[set].lock);
	return has_counts;
}

static List *
drain_set(int set, HTAB *slice, List *news)
{
	Line line;

	SpinLockAcquire(&ledger->sets[set].lock);
	ledger->sets[set].has_counts = false;
	line.counts = ledger->others[set];
	memset(&ledger->others[set], 0, sizeof(KlusterCounts));
	SpinLockRelease(&ledger->sets[set].lock);
	if (line.counts.sums.calls > 0)
		(void) kluster_add_to_slice(slice, KLUSTER_OTHER_STATEMENTS, &line.counts);
	for (int way = 0; way < WAYS; way++)
	{
		KlusterNews *item;

		if (!take_counts(set, way, &line))
			continue;
		(void) kluster_add_to_slice(slice, line.identity.id, &line.counts);
		item = palloc0(sizeof(KlusterNews));
		item->id = line.identity.id;
		item->error = line.error[0] != '\0' ? pstrdup(line.error) : NULL;
		if (needs_text(&line))
		{
			item->identity = palloc(sizeof(KlusterIdentity));
			kluster_copy_identity(item->identity, &line.identity);
		}
		news = lappend(news, item);
	}
	return news;
}

static void
note_sent_text(const KlusterSliceRow *row)
{
	int set = row->id % SETS;
	Line *line;

	SpinLockAcquire(&ledger->sets[set].lock);
	line = find_line(set, row->id);
	if (line != NULL)
	{
		line->text_sent_at = row->counts.sums.last_at;
		line->sent_weight = kluster_weight(&row->counts.sums);
	}
	SpinLockRelease(&ledger->sets[set].lock);
}

List *
kluster_drain_ledger(HTAB *slice, int most)
{
	List *news = NIL;
	ListCell *cell;

	pg_read_barrier();
	for (int set = 0; set < SETS; set++)
		if (ledger->sets[set].has_counts)
			news = drain_set(set, slice, news);
	kluster_trim_slice(slice, most);
	foreach(cell, news)
	{
		const KlusterNews *item = lfirst(cell);
		const KlusterSliceRow *row = hash_search(slice, &item->id, HASH_FIND, NULL);

		if (row == NULL)
			news = foreach_delete_current(news, cell);
		else if (item->identity != NULL)
			note_sent_text(row);
	}
	return news;
}
