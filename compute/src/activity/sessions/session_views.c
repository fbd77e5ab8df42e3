/*
 * session_views.c: the rows of kluster.sessions and kluster.lock_waits.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "funcapi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "activity/sessions/picture.h"
#include "base/compat.h"

/* The columns of kluster.lock_waits. */
#define MOST_COLUMNS 20

PG_FUNCTION_INFO_V1(kluster_session_rows);
PG_FUNCTION_INFO_V1(kluster_local_session_rows);
PG_FUNCTION_INFO_V1(kluster_lock_wait_rows);

typedef struct Row
{
	int count;
	Datum values[MOST_COLUMNS];
	bool nulls[MOST_COLUMNS];
} Row;

/* The place of a party in the tree. */
typedef struct Branch
{
	List *waiters;
	int depth; /* the least; -1: not reached yet */
	bool is_shown;
} Branch;

typedef struct Tree
{
	ReturnSetInfo *set;
	Branch *branches; /* by the index of the party */
} Tree;

static void
put(Row *row, Datum value, bool is_null)
{
	KLUSTER_ASSERT(row->count < MOST_COLUMNS);
	row->values[row->count] = value;
	row->nulls[row->count++] = is_null;
}

/* Texts of other servers may have been cut within a character. */
static void
put_text(Row *row, const char *text)
{
	int length = text == NULL ? 0 : pg_encoding_verifymbstr(GetDatabaseEncoding(), text, (int) strlen(text));

	put(row, PointerGetDatum(text == NULL ? NULL : cstring_to_text_with_len(text, length)), text == NULL);
}

static void
put_time(Row *row, TimestampTz time)
{
	put(row, TimestampTzGetDatum(time), time == 0);
}

static void
put_blockers(Row *row, List *blockers)
{
	ArrayBuildState *numbers = initArrayResult(INT4OID, CurrentMemoryContext, false);
	ListCell *cell;

	foreach(cell, blockers)
		(void) accumArrayResult(numbers, Int32GetDatum(kluster_party_number(lfirst(cell))), false, INT4OID,
								CurrentMemoryContext);
	put(row, makeArrayResult(numbers, CurrentMemoryContext), false);
}

/* As in pg_stat_activity. Waits are shown to all, as in pg_locks. */
static bool
may_see(const KlusterParty *party)
{
	const char *name = party->pid == 0 ? NULL : party->process->role;
	Oid role = name == NULL ? InvalidOid : get_role_oid(name, true);

	return has_privs_of_role(GetUserId(), ROLE_PG_READ_ALL_STATS) ||
		   (OidIsValid(role) && has_privs_of_role(GetUserId(), role));
}

/* Adds the columns of kluster.sessions, and the row to the result. */
static void
finish_row(ReturnSetInfo *set, Row *row, const KlusterParty *party)
{
	const KlusterProcess *process = party->process;
	KlusterProcess hidden = {.query = process->query == NULL ? NULL : "<insufficient privilege>"};
	const KlusterProcess *shown = may_see(party) ? process : &hidden;

	put(row, Int32GetDatum(kluster_party_number(party)), party->pid == 0);
	put_text(row, party->peer == NULL ? NULL : party->peer->name);
	put(row, Int32GetDatum(party->pid), party->pid == 0);
	put_text(row, process->database);
	put_text(row, party->pid != 0 ? process->role : shown->role);
	put_text(row, process->application);
	put_text(row, shown->client);
	put_text(row, shown->state);
	put_time(row, shown->backend_start);
	put_time(row, shown->transaction_start);
	put_time(row, shown->query_start);
	put_text(row, shown->query);
	put_text(row, party->wait.what);
	put_text(row, party->wait.place);
	put_text(row, party->wait.object);
	put_time(row, party->wait.since);
	put_blockers(row, party->blockers);
	KLUSTER_ASSERT(row->count == set->setDesc->natts);
	tuplestore_putvalues(set->setResult, set->setDesc, row->values, row->nulls);
}

static Datum
list_sessions(FunctionCallInfo fcinfo, KlusterScope scope)
{
	ListCell *cell;

	InitMaterializedSRF(fcinfo, 0);
	foreach(cell, kluster_take_picture(scope)->all)
	{
		const KlusterParty *party = lfirst(cell);
		Row row = {0};

		if (party->process->backend_start != 0 && party->process->worker == NULL)
			finish_row((ReturnSetInfo *) fcinfo->resultinfo, &row, party);
	}
	return (Datum) 0;
}

Datum
kluster_session_rows(PG_FUNCTION_ARGS)
{
	return list_sessions(fcinfo, KLUSTER_ALL_ACTIVITY);
}

Datum
kluster_local_session_rows(PG_FUNCTION_ARGS)
{
	return list_sessions(fcinfo, KLUSTER_OWN_ACTIVITY);
}

static Branch *
branch_of(const Tree *tree, const KlusterParty *party)
{
	return &tree->branches[party->index];
}

/* Those in a queue wait for all before them too. With their least depth, they all appear directly below the holder. */
static void
measure_depths(const Tree *tree, List *roots)
{
	List *queue = list_copy(roots);
	ListCell *cell;

	foreach(cell, roots)
		branch_of(tree, lfirst(cell))->depth = 0;
	for (int i = 0; i < list_length(queue); i++)
	{
		const Branch *branch = branch_of(tree, list_nth(queue, i));

		foreach(cell, branch->waiters)
			if (branch_of(tree, lfirst(cell))->depth < 0)
			{
				branch_of(tree, lfirst(cell))->depth = branch->depth + 1;
				queue = lappend(queue, lfirst(cell));
			}
	}
}

/* A party with several holders appears below each, but its own waiters only the first time. */
static void
show_branch(const Tree *tree, const KlusterParty *party)
{
	Branch *branch = branch_of(tree, party);
	Row row = {0};
	ListCell *cell;

	check_stack_depth();
	put(&row, Int32GetDatum(branch->depth), false);
	put_text(&row, party->kind);
	put_text(&row, party->detail);
	finish_row(tree->set, &row, party);
	if (branch->is_shown)
		return;
	branch->is_shown = true;
	foreach(cell, branch->waiters)
		if (branch_of(tree, lfirst(cell))->depth == branch->depth + 1)
			show_branch(tree, lfirst(cell));
}

static void
show_roots(const Tree *tree, List *roots)
{
	ListCell *cell;

	measure_depths(tree, roots);
	foreach(cell, roots)
		show_branch(tree, lfirst(cell));
}

/* For a party that no root leads to. After so many steps to a blocker, the way has reached the cycle of a deadlock. */
static KlusterParty *
cycle_behind(KlusterParty *party, int steps)
{
	for (int i = 0; i < steps; i++)
		party = linitial(party->blockers);
	return party;
}

static int
compare_waits(const ListCell *one, const ListCell *other)
{
	const KlusterParty *first = lfirst(one);
	const KlusterParty *second = lfirst(other);

	if (first->wait.since != second->wait.since)
		return first->wait.since < second->wait.since ? -1 : 1;
	return first->index - second->index;
}

Datum
kluster_lock_wait_rows(PG_FUNCTION_ARGS)
{
	Tree tree = {.set = (ReturnSetInfo *) fcinfo->resultinfo};
	List *parties;
	List *roots = NIL;
	ListCell *cell;
	ListCell *blocker;

	InitMaterializedSRF(fcinfo, 0);
	parties = list_copy(kluster_take_picture(KLUSTER_ALL_ACTIVITY)->all);
	list_sort(parties, compare_waits);
	tree.branches = palloc0(sizeof(Branch) * list_length(parties));
	foreach(cell, parties)
	{
		branch_of(&tree, lfirst(cell))->depth = -1;
		foreach(blocker, ((KlusterParty *) lfirst(cell))->blockers)
			branch_of(&tree, lfirst(blocker))->waiters =
				lappend(branch_of(&tree, lfirst(blocker))->waiters, lfirst(cell));
	}
	foreach(cell, parties)
	{
		KlusterParty *party = lfirst(cell);

		if (party->blockers == NIL && (party->wait.what != NULL || branch_of(&tree, party)->waiters != NIL))
			roots = lappend(roots, party);
	}
	show_roots(&tree, roots);
	foreach(cell, parties)
		if (((KlusterParty *) lfirst(cell))->blockers != NIL && branch_of(&tree, lfirst(cell))->depth < 0)
			show_roots(&tree, list_make1(cycle_behind(lfirst(cell), list_length(parties))));
	return (Datum) 0;
}
