/*
 * own_changes.c: the first and the last command that has changed a table, for each level of subtransactions.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "nodes/parsenodes.h"
#include "utils/hsearch.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "base/settings.h"
#include "read/own_changes.h"
#include "remote/connections/level.h"

/* Empty if `first` is above `last`. */
typedef struct Span
{
	CommandId first;
	CommandId last;
	uint64 number; /* of the first change that was noted */
} Span;

typedef struct Place
{
	Oid relid;
	int level;
} Place;

typedef struct Entry
{
	Place place; /* first, as the key */
	Span span;
} Entry;

/* A branch that was committed for DDL, with its changes up to this number. */
typedef struct EarlyCommit
{
	uint32 shard;
	uint64 number;
} EarlyCommit;

static const Span no_commands = {InvalidCommandId, FirstCommandId, PG_UINT64_MAX};

/* In the memory of the transaction; NULL: it has changed nothing. */
static HTAB *entries = NULL;
static List *early_commits = NIL;

/* No entry has a later command, or a deeper level. */
static CommandId latest = FirstCommandId;
static int deepest = 0;

/* None has an earlier command. */
static CommandId earliest = InvalidCommandId;

static uint64 noted = 0;

static Span
joined(Span one, Span other)
{
	return (Span){Min(one.first, other.first), Max(one.last, other.last), Min(one.number, other.number)};
}

static bool
reaches(Span span, CommandId command)
{
	return span.first <= span.last && span.last >= command;
}

static void
forget(void *argument)
{
	entries = NULL;
	early_commits = NIL;
	earliest = InvalidCommandId;
	latest = FirstCommandId;
	deepest = 0;
}

static void
begin(void)
{
	HASHCTL control = {.keysize = sizeof(Place), .entrysize = sizeof(Entry), .hcxt = TopTransactionContext};
	static MemoryContextCallback end = {forget, NULL};

	entries = hash_create("kluster own changes", 8, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	MemoryContextRegisterResetCallback(TopTransactionContext, &end);
}

static void
add(Place place, Span span)
{
	bool found;
	Entry *entry = hash_search(entries, &place, HASH_ENTER, &found);

	entry->span = found ? joined(entry->span, span) : span;
	latest = Max(latest, span.last);
	deepest = Max(deepest, place.level);
}

void
kluster_note_change(Oid relid, CommandId command)
{
	Span span = {command, command, noted + 1};
	int level = kluster_writing_level();

	KLUSTER_ASSERT(command <= GetCurrentCommandId(false));
	if (entries == NULL)
		begin();
	noted++;
	earliest = Min(earliest, command);
	add((Place){relid, level}, span);
}

uint64
kluster_noted_changes(void)
{
	return noted;
}

bool
kluster_has_changes_before(CommandId command)
{
	return earliest < command;
}

static Span
span_of(Oid relid)
{
	Span span = no_commands;

	for (Place place = {relid, 1}; place.level <= deepest; place.level++)
	{
		const Entry *entry = hash_search(entries, &place, HASH_FIND, NULL);

		if (entry != NULL)
			span = joined(span, entry->span);
	}
	return span;
}

bool
kluster_is_changed_before(Oid relid, CommandId command)
{
	return span_of(relid).first < command;
}

bool
kluster_is_changed_since(Oid relid, CommandId command)
{
	return latest >= command && reaches(span_of(relid), command);
}

void
kluster_refuse_own_changes(Oid relid)
{
	if (kluster_allow_own_changes)
		return;
	ereport(
		ERROR,
		(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
		 errmsg("a statement cannot read table \"%s\" again as it was when the statement began",
				get_rel_name(relid)),
		 errdetail(
			 "The shard has changes that the statement, or one of its functions or triggers, made since."),
		 errhint(
			 "Read the rows in a statement of their own, or set kluster.allow_own_changes to on to see these changes.")));
}

bool
kluster_must_read_outside(const List *relids, CommandId command)
{
	Oid too_new = InvalidOid;
	bool needs_transaction = IsolationUsesXactSnapshot();
	const ListCell *cell;

	if (entries == NULL || latest < command)
		return false;
	foreach(cell, relids)
	{
		Span span = span_of(lfirst_oid(cell));

		if (reaches(span, command))
			too_new = lfirst_oid(cell);
		needs_transaction = needs_transaction || span.first < command;
	}
	if (OidIsValid(too_new) && needs_transaction)
		kluster_refuse_own_changes(too_new);
	return OidIsValid(too_new) && !needs_transaction;
}

void
kluster_note_early_commit(uint32 shard)
{
	MemoryContext caller;
	EarlyCommit *commit;

	if (entries == NULL)
		return;
	caller = MemoryContextSwitchTo(TopTransactionContext);
	commit = palloc(sizeof(EarlyCommit));
	*commit = (EarlyCommit){shard, noted};
	early_commits = lappend(early_commits, commit);
	MemoryContextSwitchTo(caller);
}

void
kluster_refuse_committed_changes(uint32 shard, const List *relids, CommandId command)
{
	uint64 committed = 0;
	const ListCell *cell;

	if (early_commits == NIL || latest < command)
		return;
	foreach(cell, early_commits)
		if (((const EarlyCommit *) lfirst(cell))->shard == shard)
			committed = ((const EarlyCommit *) lfirst(cell))->number;
	foreach(cell, relids)
	{
		Span span = span_of(lfirst_oid(cell));

		if (reaches(span, command) && span.number <= committed)
			kluster_refuse_own_changes(lfirst_oid(cell));
	}
}

void
kluster_end_changes_level(int level, bool is_commit)
{
	HASH_SEQ_STATUS scan;
	Entry *entry;

	KLUSTER_ASSERT(level > 1);
	if (deepest < level)
		return;
	hash_seq_init(&scan, entries);
	while ((entry = hash_seq_search(&scan)) != NULL)
	{
		Entry ended = *entry;

		if (ended.place.level < level)
			continue;
		(void) hash_search(entries, &ended.place, HASH_REMOVE, NULL);
		if (is_commit)
			add((Place){ended.place.relid, level - 1}, ended.span);
	}
	deepest = level - 1;
}

/* The running statements, once for each table that they change. */
static List *changing = NIL;

/* Those of them that have only their AFTER triggers left. */
static List *finished = NIL;

static void
end_changing(void *argument)
{
	changing = list_delete_ptr(changing, argument);
	finished = list_delete_ptr(finished, argument);
}

void
kluster_begin_changing(EState *estate)
{
	MemoryContextCallback *end = MemoryContextAlloc(estate->es_query_cxt, sizeof(MemoryContextCallback));
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

	end->func = end_changing;
	end->arg = estate;
	MemoryContextRegisterResetCallback(estate->es_query_cxt, end);
	changing = lappend(changing, estate);
	MemoryContextSwitchTo(caller);
}

bool
kluster_is_changing_rows(void)
{
	return changing != NIL;
}

void
kluster_finish_changing(EState *estate)
{
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

	if (list_member_ptr(changing, estate))
		finished = list_append_unique_ptr(finished, estate);
	MemoryContextSwitchTo(caller);
}

/* NULL is COPY. Any other statement may hold rows that it has still to change. */
static bool
only_inserts(const PlannedStmt *statement)
{
	return statement == NULL ||
		   (statement->commandType == CMD_INSERT && !statement->hasModifyingCTE &&
			statement->rowMarks == NIL && IsA(statement->planTree, ModifyTable) &&
			castNode(ModifyTable, statement->planTree)->onConflictAction != ONCONFLICT_UPDATE);
}

bool
kluster_changes_need_branches(void)
{
	ListCell *cell;

	foreach(cell, changing)
		if (!list_member_ptr(finished, lfirst(cell)) &&
			!only_inserts(((EState *) lfirst(cell))->es_plannedstmt))
			return true;
	return false;
}
