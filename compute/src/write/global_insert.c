/*
 * global_insert.c: checks the global keys of a new row at once.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/xact.h"
#include "common/pg_prng.h"
#include "miscadmin.h"

#include "base/assertion.h"
#include "constraints/global_probe.h"
#include "constraints/violation.h"
#include "constraints/written_keys.h"
#include "remote/transactions/isolation.h"
#include "write/global_insert.h"
#include "write/sending/targets.h"

/* After so many, the row stays while its session waits. */
#define MOST_ATTEMPTS 20

/* Above READ COMMITTED a probe also meets the locks of its own transaction, which do not go away. */
#define MOST_ISOLATED_ATTEMPTS 3

/* After so many writers in a row, DO NOTHING waits with a lock. */
#define MOST_WAITS 3

/* In µs. Both of two sessions can give way, and must not come back together. The limit grows with each attempt. */
#define PAUSE 500

/* The question for one key. */
typedef struct Search
{
	KlusterKeyProbe probe; /* first, so that a list of searches is one of probes */
	const KlusterWrittenKey *written;
} Search;

static bool
is_arbiter(const KlusterModify *modify, const KlusterDeferrableKey *key)
{
	return modify->conflicts != NULL &&
		   (modify->arbiters == NIL || list_member_oid(modify->arbiters, key->index));
}

static bool
has_one_row(const ModifyTable *plan)
{
	return plan != NULL && plan->operation == CMD_INSERT && IsA(outerPlan(plan), Result) &&
		   outerPlan(outerPlan(plan)) == NULL;
}

static bool finds_rival(void *argument, TupleTableSlot *row);

void
kluster_prepare_global_keys(KlusterModify *modify, const ModifyTable *plan)
{
	/* COPY runs its AFTER triggers before it tells of its end. */
	bool settles =
		(modify->conflicts != NULL || has_one_row(plan) || (plan == NULL && modify->has_triggers)) &&
		modify->table->shard != KLUSTER_ALL_SHARDS;
	int arbiters = 0;
	ListCell *cell;

	foreach(cell, modify->written_keys)
	{
		KlusterWrittenKey *written = lfirst(cell);
		bool is_settled = settles && OidIsValid(written->key->global) && !written->key->deferrable &&
						  (!written->key->excludes || is_arbiter(modify, written->key));

		/* A conflict in an arbiter comes before the violation of another key. */
		if (is_settled && is_arbiter(modify, written->key))
			modify->settled_keys = list_insert_nth(modify->settled_keys, arbiters++, written);
		else if (is_settled)
			modify->settled_keys = lappend(modify->settled_keys, written);
		if (!is_settled || !written->key->is_unique_at_shard)
			modify->later_keys = lappend(modify->later_keys, written);
	}
	modify->has_global_arbiter = arbiters > 0;
	if (!modify->has_global_arbiter)
		return;
	modify->conflicts->finds_rival = finds_rival;
	modify->conflicts->argument = modify;
}

/* Returns the Searches. */
static List *
probe(const KlusterModify *modify, TupleTableSlot *row, bool only_arbiters, const char *locking)
{
	List *searches = NIL;
	ListCell *cell;

	foreach(cell, modify->settled_keys)
	{
		const KlusterWrittenKey *written = lfirst(cell);
		KlusterIndexRow *values = only_arbiters && !is_arbiter(modify, written->key)
									  ? NULL
									  : kluster_values_in_index(written->check, row);
		Search *search;

		if (values == NULL)
			continue;
		search = palloc(sizeof(Search));
		*search = (Search){{written->key->global, list_make1(values), list_make1_oid(written->key->index)},
						   written};
		searches = lappend(searches, search);
	}
	kluster_probe_keys(searches, locking);
	return searches;
}

/* `locking`: NULL for kluster_find_settled(). */
static TupleTableSlot *
read_rival(const KlusterModify *modify, const Search *search, const char *locking)
{
	bool skips = modify->upsert == NULL && is_arbiter(modify, search->written->key);
	bool reads_all = modify->upsert != NULL && is_arbiter(modify, search->written->key);
	ListCell *cell;

	foreach(cell, search->probe.doubts)
	{
		KlusterConflictCheck *check = search->written->check;
		const KlusterIndexRow *row = linitial(search->probe.rows);
		TupleTableSlot *found =
			locking == NULL
				? kluster_find_settled(check, lfirst_oid(cell), row, reads_all, skips ? MOST_WAITS : 0)
				: kluster_find_in_partition(check, lfirst_oid(cell), row, locking, reads_all);

		if (found != NULL)
			return found;
	}
	return NULL;
}

/* A mere lock of the row is no reason to wait, and a row that is skipped gets none. */
static TupleTableSlot *
await_rival(const KlusterModify *modify, const Search *search, const char *locking)
{
	TupleTableSlot *found = read_rival(modify, search, NULL);

	if (found != NULL)
		return found;
	found = read_rival(modify, search, locking);
	if (found != NULL && is_arbiter(modify, search->written->key))
		kluster_require_found_in_snapshot(search->written->check);
	return found;
}

TupleTableSlot *
kluster_find_rival(KlusterModify *modify, TupleTableSlot *row)
{
	ListCell *cell;

	if (!modify->has_global_arbiter)
		return NULL;
	kluster_before_change(modify);
	foreach(cell, probe(modify, row, true, ""))
	{
		/* DO NOTHING must wait for whoever is deleting the row. */
		TupleTableSlot *found = modify->upsert != NULL ? read_rival(modify, lfirst(cell), "")
													   : await_rival(modify, lfirst(cell), " FOR SHARE");

		if (found != NULL)
			return found;
	}
	return NULL;
}

/* Two upserts that share the lock of a row could not update it. */
static const char *
rival_locking(const KlusterModify *modify)
{
	return modify->upsert != NULL && modify->has_global_arbiter ? " FOR UPDATE" : " FOR SHARE";
}

bool
kluster_has_rival_in_own_part(KlusterModify *modify, TupleTableSlot *row)
{
	return modify->has_global_arbiter &&
		   kluster_must_skip(modify->written_keys, modify->arbiters, row, rival_locking(modify));
}

/* Another key has refused the row. That is no error if a transaction that is writing the values of an arbiter commits. */
static bool
finds_rival(void *argument, TupleTableSlot *row)
{
	KlusterModify *modify = argument;
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));
	bool is_in_own_part;
	ListCell *cell;

	KLUSTER_ASSERT(row != NULL && modify->rival == NULL);
	/* Probes ask the other parts, and the searches only cover keys of the shard. */
	is_in_own_part = kluster_has_rival_in_own_part(modify, row);
	foreach(cell, is_in_own_part ? NIL : probe(modify, row, true, rival_locking(modify)))
		if (modify->rival == NULL)
			modify->rival = await_rival(modify, lfirst(cell), rival_locking(modify));
	MemoryContextSwitchTo(caller);
	return is_in_own_part || modify->rival != NULL;
}

static void
raise_duplicate(const KlusterModify *modify, const Search *search)
{
	Relation index = index_open(search->written->key->index, AccessShareLock);
	const KlusterIndexRow *values = linitial(search->probe.rows);

	kluster_before_duplicate_error(InvalidOid);
	kluster_raise_duplicate(modify->relation, index,
							BuildIndexValueDescription(index, values->values, values->nulls));
}

bool
kluster_keep_new_row(KlusterModify *modify, TupleTableSlot *row, int attempt)
{
	const char *locking = rival_locking(modify);
	List *searches = probe(modify, row, false, locking);
	int most = IsolationUsesXactSnapshot() ? MOST_ISOLATED_ATTEMPTS : MOST_ATTEMPTS;
	bool gives_way = false;
	ListCell *cell;

	KLUSTER_ASSERT(modify->rival == NULL);
	foreach(cell, searches)
		gives_way |= ((const Search *) lfirst(cell))->probe.has_met_lock && attempt < most;
	if (gives_way)
		kluster_take_back_change(modify->table->shard);
	foreach(cell, searches)
	{
		const Search *search = lfirst(cell);

		modify->rival = await_rival(modify, search, locking);
		if (modify->rival == NULL)
			continue;
		if (!is_arbiter(modify, search->written->key))
			raise_duplicate(modify, search);
		if (!gives_way)
			kluster_take_back_change(modify->table->shard);
		return false;
	}
	if (gives_way)
		pg_usleep((long) pg_prng_uint64_range(&pg_global_prng_state, 0, (uint64) PAUSE * (attempt + 1)));
	CHECK_FOR_INTERRUPTS();
	return !gives_way;
}
