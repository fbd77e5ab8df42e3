/*
 * deferred_key.c: keys that are DEFERRED.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "commands/trigger.h"
#include "lib/ilist.h"
#include "tcop/utility.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/portal.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "constraints/reference_known.h"
#include "remote/connections/level.h"
#include "constraints/deferred_key.h"
#include "table/part.h"

/* Checks that are prepared together. */
#define MOST_PREPARED 200

/* What SET CONSTRAINTS has said; a later one replaces an earlier one. */
typedef struct Timing
{
	Oid constraint; /* InvalidOid: all */
	bool deferred;
	int level; /* nesting level of the subtransaction */
} Timing;

typedef struct Pending
{
	KlusterKeyCheck *check;
	int level;		/* nesting level of the subtransaction that has changed the rows */
	int checked_in; /* the one that has checked them; 0: none yet */
	uint64 round;
	uint64 number;
} Pending;

/* The round of a running statement, in its memory. */
typedef struct StatementRound
{
	dlist_node link;
	EState *estate;
	uint64 round; /* 0: none has begun */
	MemoryContextCallback forget;
} StatementRound;

static dlist_head statements = DLIST_STATIC_INIT(statements);

/* In the memory of the transaction. */
static List *timings = NIL;
static List *pending = NIL;

/* Numbers the rounds and the pending checks. */
static uint64 last_number = 0;

bool
kluster_is_deferred_now(Oid constraint, bool initially)
{
	for (int i = list_length(timings) - 1; i >= 0; i--)
	{
		const Timing *timing = list_nth(timings, i);

		if (!OidIsValid(timing->constraint) || timing->constraint == constraint)
			return timing->deferred;
	}
	return initially;
}

static void
forget_statement(void *argument)
{
	dlist_delete(&((StatementRound *) argument)->link);
}

static StatementRound *
find_statement(const EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &statements) if (dlist_container(StatementRound, link, at.cur)->estate ==
									   estate) return dlist_container(StatementRound, link, at.cur);
	return NULL;
}

static StatementRound *
statement_for(EState *estate)
{
	StatementRound *statement = find_statement(estate);

	if (statement != NULL)
		return statement;
	statement = MemoryContextAlloc(estate->es_query_cxt, sizeof(StatementRound));
	*statement = (StatementRound){.estate = estate, .forget = {forget_statement, statement}};
	dlist_push_head(&statements, &statement->link);
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &statement->forget);
	return statement;
}

void
kluster_enter_round(EState *estate)
{
	StatementRound *statement = statement_for(estate);

	if (statement->round == 0)
		statement->round = ++last_number;
}

void
kluster_end_round(EState *estate)
{
	statement_for(estate)->round = 0;
}

void
kluster_put_off(KlusterKeyCheck *check, const EState *estate)
{
	const StatementRound *statement = find_statement(estate);
	Pending *entry = palloc0(sizeof(Pending));

	entry->check = check;
	entry->level = kluster_writing_level();
	entry->number = ++last_number;
	entry->round = statement != NULL && statement->round != 0 ? statement->round : entry->number;
	pending = lappend(pending, entry);
}

bool
kluster_may_have_put_off(void)
{
	return pending != NIL || !dlist_is_empty(&statements);
}

void
kluster_check_written_key(const KlusterWrittenKey *written)
{
	KlusterKeyCheck *check = kluster_conflict_key_check(written->check);
	MemoryContext caller;

	if (!written->key->deferrable ||
		!kluster_is_deferred_now(written->key->constraint, written->key->deferred))
	{
		check->run(check);
		return;
	}
	if (!check->finds(check))
		return;
	caller = MemoryContextSwitchTo(TopTransactionContext);
	kluster_put_off(kluster_copy_conflict_check(written->check), NULL);
	MemoryContextSwitchTo(caller);
}

static void
check_now(Pending *entry)
{
	if (entry->checked_in != 0)
		return;
	/* First, because a trigger can run SET CONSTRAINTS. After an error forget_level() resets it. */
	entry->checked_in = GetCurrentTransactionNestLevel();
	entry->check->run(entry->check);
}

static bool
exists(const Pending *entry)
{
	return SearchSysCacheExists1(CONSTROID, ObjectIdGetDatum(entry->check->constraint));
}

/* `constraints`: NIL for all. One that was dropped in the meantime needs no check. A trigger finds that out itself. */
static bool
is_due(const Pending *entry, const List *constraints)
{
	return entry->checked_in == 0 &&
		   (constraints == NIL || list_member_oid(constraints, entry->check->constraint)) &&
		   (entry->check->is_trigger || exists(entry));
}

/* Prepares a due check together with those that follow it. Returns the place behind them. */
static int
prepare_from(int first, const List *constraints)
{
	const KlusterKeyCheck *check = ((Pending *) list_nth(pending, first))->check;
	List *checks = NIL;
	int count;

	for (int i = first; check->prepare != NULL && i < Min(list_length(pending), first + MOST_PREPARED); i++)
	{
		const Pending *entry = list_nth(pending, i);

		if (entry->check->prepare != check->prepare || !is_due(entry, constraints))
			break;
		checks = lappend(checks, entry->check);
	}
	count = checks == NIL ? 1 : check->prepare(checks);
	list_free(checks);
	return first + count;
}

void
kluster_settle_foreign_keys(Node *statement, bool (*is_temporary)(Node *))
{
	if (!IsTransactionState() || IsA(statement, ExecuteStmt) || IsA(statement, ExplainStmt) ||
		(GetCommandLogLevel(statement) != LOGSTMT_DDL && !IsA(statement, TruncateStmt)) ||
		(pending != NIL && is_temporary(statement)))
		return;
	for (int i = 0, prepared = 0; i < list_length(pending); i++)
	{
		Pending *entry = list_nth(pending, i);

		if (entry->check->prepare == NULL || !is_due(entry, NIL))
			continue;
		if (i >= prepared)
			prepared = prepare_from(i, NIL);
		if (!entry->check->finds(entry->check))
			entry->checked_in = GetCurrentTransactionNestLevel();
	}
	kluster_forget_known_values(false);
	kluster_forget_known_values(true);
}

bool
kluster_has_pending_check(Oid constraint)
{
	ListCell *cell;

	foreach(cell, pending)
	{
		const Pending *entry = lfirst(cell);

		if (entry->checked_in == 0 && entry->check->constraint == constraint)
			return true;
	}
	return false;
}

/* Is the table searched, or is it or a partitioned one above it at one end of the constraint? InvalidOid stands for all tables. */
static bool
concerns(const Pending *entry, Oid relid)
{
	HeapTuple tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(entry->check->constraint));
	List *tables = lcons_oid(relid, get_rel_relispartition(relid) ? get_partition_ancestors(relid) : NIL);
	bool found =
		!OidIsValid(relid) || (entry->check->searches != NULL && entry->check->searches(entry->check, relid));

	if (!HeapTupleIsValid(tuple))
		return found;
	found = found || list_member_oid(tables, ((Form_pg_constraint) GETSTRUCT(tuple))->conrelid) ||
			list_member_oid(tables, ((Form_pg_constraint) GETSTRUCT(tuple))->confrelid);
	ReleaseSysCache(tuple);
	list_free(tables);
	return found;
}

bool
kluster_has_pending_trigger(Oid relid)
{
	ListCell *cell;

	foreach(cell, pending)
		if (((Pending *) lfirst(cell))->checked_in == 0 && ((Pending *) lfirst(cell))->check->is_trigger &&
			concerns(lfirst(cell), relid))
			return true;
	return false;
}

bool
kluster_has_dropped_unchecked(void)
{
	ListCell *cell;

	foreach(cell, pending)
		if (((Pending *) lfirst(cell))->checked_in == 0 && !exists(lfirst(cell)))
			return true;
	return false;
}

void
kluster_refuse_with_pending(Oid relid, const char *command)
{
	ListCell *cell;

	foreach(cell, pending)
	{
		const Pending *entry = lfirst(cell);

		if (entry->checked_in == 0 && entry->check->changed == relid)
			ereport(ERROR, (errcode(ERRCODE_OBJECT_IN_USE),
							errmsg("cannot %s \"%s\" because it has pending trigger events", command,
								   kluster_whole_name(relid))));
	}
}

static bool
reaches_partitions(const Node *statement)
{
	const ListCell *cell;

	if (IsA(statement, IndexStmt))
		return ((const IndexStmt *) statement)->relation->inh;
	foreach(cell, ((const AlterTableStmt *) statement)->cmds)
		switch (lfirst_node(AlterTableCmd, cell)->subtype)
		{
			case AT_AddColumn:
			case AT_AlterColumnType:
			case AT_ColumnDefault:
			case AT_DropColumn:
			case AT_SetStatistics:
			case AT_SetStorage:
				return ((const AlterTableStmt *) statement)->relation->inh;
			default:
				if (KLUSTER_SETS_EXPRESSION(lfirst_node(AlterTableCmd, cell)))
					return ((const AlterTableStmt *) statement)->relation->inh;
				break;
		}
	return false;
}

static void
refuse_for_table(Oid relid, bool recurses, const char *command)
{
	bool with_parts =
		kluster_is_distributed(relid) || (recurses && get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE);
	ListCell *cell;

	foreach(cell, with_parts ? find_all_inheritors(relid, NoLock, NULL) : list_make1_oid(relid))
		kluster_refuse_with_pending(lfirst_oid(cell), command);
}

/* The checks for deleted rows would end with the key. */
static void
refuse_for_referenced(Oid constraint)
{
	HeapTuple tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(constraint));
	Oid referenced;

	if (!HeapTupleIsValid(tuple))
		return;
	referenced = ((Form_pg_constraint) GETSTRUCT(tuple))->confrelid;
	ReleaseSysCache(tuple);
	if (OidIsValid(referenced))
		refuse_for_table(referenced, false, "ALTER TABLE");
}

void
kluster_refuse_ddl_with_pending(const Node *statement)
{
	bool alters = IsA(statement, AlterTableStmt);
	Oid relid;
	ListCell *cell;

	if (pending == NIL || !IsTransactionState() || !(alters || IsA(statement, IndexStmt)))
		return;
	relid = RangeVarGetRelid(alters ? ((const AlterTableStmt *) statement)->relation
									: ((const IndexStmt *) statement)->relation,
							 NoLock, true);
	if (!OidIsValid(relid))
		return;
	refuse_for_table(relid, reaches_partitions(statement), alters ? "ALTER TABLE" : "CREATE INDEX");
	foreach(cell, alters ? ((const AlterTableStmt *) statement)->cmds : NIL)
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_DropConstraint)
			refuse_for_referenced(
				get_relation_constraint_oid(relid, lfirst_node(AlterTableCmd, cell)->name, true));
}

static int
compare_pending(const ListCell *first, const ListCell *second)
{
	const Pending *one = lfirst(first);
	const Pending *other = lfirst(second);

	if (one->round != other->round)
		return one->round < other->round ? -1 : 1;
	return (one->number > other->number) - (one->number < other->number);
}

static void
check_pending(const List *constraints)
{
	for (int i = 0, sorted = 0, prepared = 0; i < list_length(pending); i++)
	{
		Pending *entry;

		/* What the triggers add has later rounds, so the entries before it keep their places. */
		if (i == sorted)
		{
			list_sort(pending, compare_pending);
			sorted = list_length(pending);
		}
		entry = list_nth(pending, i);
		if (!is_due(entry, constraints))
			continue;
		if (i >= prepared)
			prepared = prepare_from(i, constraints);
		check_now(entry);
	}
}

void
kluster_check_deferred_keys(Oid relid)
{
	ListCell *cell;

	foreach(cell, pending)
		if (exists(lfirst(cell)) && concerns(lfirst(cell), relid) &&
			!(OidIsValid(relid) && ((Pending *) lfirst(cell))->check->prepare != NULL))
			check_now(lfirst(cell));
	if (!OidIsValid(relid))
		pending = NIL;
}

/* The deferrable constraints that an index of the catalog finds. */
static List *
find_deferrable(Oid index, ScanKey keys, int count)
{
	Relation catalog = table_open(ConstraintRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, index, true, NULL, count, keys);
	HeapTuple tuple;
	List *found = NIL;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		if (((Form_pg_constraint) GETSTRUCT(tuple))->condeferrable)
			found = lappend_oid(found, ((Form_pg_constraint) GETSTRUCT(tuple))->oid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

static List *
constraints_named(const char *name, Oid namespace)
{
	ScanKeyData keys[2];

	ScanKeyInit(&keys[0], Anum_pg_constraint_conname, BTEqualStrategyNumber, F_NAMEEQ, CStringGetDatum(name));
	ScanKeyInit(&keys[1], Anum_pg_constraint_connamespace, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(namespace));
	return find_deferrable(ConstraintNameNspIndexId, keys, 2);
}

/* Adds the constraints of partitions, at any depth. */
static List *
with_partitions(List *constraints)
{
	for (int i = 0; i < list_length(constraints); i++)
	{
		ScanKeyData key;

		ScanKeyInit(&key, Anum_pg_constraint_conparentid, BTEqualStrategyNumber, F_OIDEQ,
					ObjectIdGetDatum(list_nth_oid(constraints, i)));
		constraints = list_concat(constraints, find_deferrable(ConstraintParentIndexId, &key, 1));
	}
	return constraints;
}

/* Like PostgreSQL, which takes the constraints of the first schema that has any. */
static List *
constraints_meant(const RangeVar *name)
{
	List *found = NIL;
	ListCell *cell;

	if (name->schemaname != NULL)
		return constraints_named(name->relname, LookupExplicitNamespace(name->schemaname, false));
	foreach(cell, fetch_search_path(true))
		if (found == NIL)
			found = constraints_named(name->relname, lfirst_oid(cell));
	return found;
}

static void
set_timing(Oid constraint, bool deferred)
{
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);
	Timing *timing = palloc(sizeof(Timing));

	timing->constraint = constraint;
	timing->deferred = deferred;
	timing->level = GetCurrentTransactionNestLevel();
	timings = lappend(timings, timing);
	MemoryContextSwitchTo(caller);
}

static List *
all_named(const ConstraintsSetStmt *statement)
{
	List *named = NIL;
	ListCell *cell;

	foreach(cell, statement->constraints)
		named = list_concat(named, with_partitions(constraints_meant(lfirst_node(RangeVar, cell))));
	return named;
}

void
kluster_set_timings(const ConstraintsSetStmt *statement)
{
	ListCell *cell;

	if (statement->constraints == NIL)
		set_timing(InvalidOid, statement->deferred);
	foreach(cell, all_named(statement))
		set_timing(lfirst_oid(cell), statement->deferred);
}

void
kluster_set_constraints(const ConstraintsSetStmt *statement)
{
	List *named = all_named(statement);

	if (!statement->deferred && (statement->constraints == NIL || named != NIL))
		check_pending(named);
}

/* Triggers can change temporary tables that have deferred triggers of PostgreSQL, and these can change sharded tables. */
void
kluster_check_deferred(void)
{
	for (int checked = 0; checked < list_length(pending);)
	{
		check_pending(NIL);
		checked = list_length(pending);
		/* PostgreSQL has closed the cursors before, but triggers can leave new ones. */
		do
			AfterTriggerFireDeferred();
		while (PreCommit_Portals(false));
	}
}

void
kluster_forget_deferred(void)
{
	timings = NIL;
	pending = NIL;
}

/*
 * After a rollback, rows are unchecked again if they were checked in the subtransaction: it may have written the
 * rows that they refer to.
 */
void
kluster_abort_deferred_level(int level)
{
	ListCell *cell;

	foreach(cell, timings)
		if (((Timing *) lfirst(cell))->level >= level)
			timings = foreach_delete_current(timings, cell);
	foreach(cell, pending)
	{
		Pending *entry = lfirst(cell);

		if (entry->checked_in >= level)
			entry->checked_in = 0;
		if (entry->level >= level)
			pending = foreach_delete_current(pending, cell);
	}
}

void
kluster_commit_deferred_level(int level)
{
	ListCell *cell;

	foreach(cell, timings)
		((Timing *) lfirst(cell))->level = Min(((Timing *) lfirst(cell))->level, level - 1);
	foreach(cell, pending)
	{
		Pending *entry = lfirst(cell);

		entry->level = Min(entry->level, level - 1);
		entry->checked_in = Min(entry->checked_in, level - 1);
	}
}
