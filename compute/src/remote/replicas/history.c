/*
 * history.c: samples of a primary's transactions (see history.h).
 */
#include "postgres.h"

#include "remote/replicas/history.h"

/* The distance of two samples is at most this part of their age, so a day needs some hundred. A lag seems longer by as much. */
#define THINNING 10

typedef struct Sample
{
	int64 time;
	KlusterGtidSet *executed;
} Sample;

static Sample *
sample_at(const KlusterHistory *history, int index)
{
	return list_nth(history->samples, index);
}

static void
thin_out(KlusterHistory *history, int64 now)
{
	for (int i = list_length(history->samples) - 2; i > 0; i--)
	{
		Sample *sample = sample_at(history, i);
		int64 next = sample_at(history, i + 1)->time;

		if ((next - sample_at(history, i - 1)->time) * THINNING >= now - next)
			continue;
		pfree(sample->executed);
		pfree(sample);
		history->samples = list_delete_nth_cell(history->samples, i);
	}
}

static void
add_sample(KlusterHistory *history, int64 time, const KlusterGtidSet *executed)
{
	Sample *sample = history->samples == NIL ? NULL : llast(history->samples);

	/* An idle primary only makes its last sample newer. */
	if (sample == NULL || !kluster_has_all_gtids(sample->executed, executed))
	{
		sample = palloc(sizeof(Sample));
		sample->executed = kluster_copy_gtids(executed);
		history->samples = lappend(history->samples, sample);
	}
	sample->time = time;
	thin_out(history, time);
}

static bool
have_common_name(const List *some, const List *others)
{
	const ListCell *one;
	const ListCell *other;

	foreach(one, some)
		foreach(other, others)
			if (strcmp(lfirst(one), lfirst(other)) == 0)
				return true;
	return false;
}

void
kluster_extend_history(KlusterHistory *history, int64 asked_at, const List *prepared,
					   const KlusterGtidSet *executed)
{
	const ListCell *cell;

	if (have_common_name(history->prepared, prepared))
		return;
	if (prepared == NIL)
		add_sample(history, asked_at, executed);
	else if (history->prepared != NIL)
		add_sample(history, history->prepared_at, executed);
	list_free_deep(history->prepared);
	history->prepared = NIL;
	foreach(cell, prepared)
		history->prepared = lappend(history->prepared, pstrdup(lfirst(cell)));
	history->prepared_at = asked_at;
}

int64
kluster_time_of_gtids(const KlusterHistory *history, const KlusterGtidSet *set)
{
	for (int i = list_length(history->samples) - 1; i >= 0; i--)
		if (kluster_has_all_gtids(set, sample_at(history, i)->executed))
			return sample_at(history, i)->time;
	return 0;
}
