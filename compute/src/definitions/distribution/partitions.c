/*
 * partitions.c: the names and the schema of the parts of a distributed table (table/part.h).
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "commands/defrem.h"
#include "commands/tablecmds.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/relation_facts.h"
#include "definitions/distribution/partitions.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_track.h"
#include "table/foreign_key.h"
#include "table/part.h"

static char *
name_of(const char *table, int series, int remainder)
{
	return makeObjectName(table, series == 0 ? NULL : psprintf("%d", series), psprintf("p%d", remainder));
}

/* A table needs its name for its row type too. */
static bool
is_taken(const char *name, Oid schema)
{
	return OidIsValid(get_relname_relid(name, schema)) ||
		   SearchSysCacheExists2(TYPENAMENSP, CStringGetDatum(name), ObjectIdGetDatum(schema));
}

static bool
is_free(Oid parent, int series, int count)
{
	for (int remainder = 0; remainder < count; remainder++)
		if (is_taken(name_of(get_rel_name(parent), series, remainder), get_rel_namespace(parent)))
			return false;
	return true;
}

static void
decide(Oid parent, int *count, int *series)
{
	char *decision = psprintf("partitions of %s: ", kluster_quoted_name(parent));
	const char *decided;

	if (!kluster_replaying())
	{
		for (*series = 0; !is_free(parent, *series, *count); ++*series)
			CHECK_FOR_INTERRUPTS();
		kluster_decide(psprintf("%s%d in series %d", decision, *count, *series));
		return;
	}
	decided = kluster_decision_after(decision);
	if (decided == NULL || sscanf(decided, "%d in series %d", count, series) != 2)
		elog(ERROR, "an entry of the DDL log lacks the partitions of table \"%s\"", get_rel_name(parent));
}

List *
kluster_partition_statements(Oid parent, int count)
{
	char *schema = get_namespace_name(get_rel_namespace(parent));
	List *statements = NIL;
	int series;

	decide(parent, &count, &series);
	for (int remainder = 0; remainder < count; remainder++)
	{
		CreateStmt *statement = makeNode(CreateStmt);

		statement->relation = makeRangeVar(schema, name_of(get_rel_name(parent), series, remainder), -1);
		statement->inhRelations = list_make1(makeRangeVar(schema, get_rel_name(parent), -1));
		statement->partbound = makeNode(PartitionBoundSpec);
		statement->partbound->strategy = PARTITION_STRATEGY_HASH;
		statement->partbound->modulus = count;
		statement->partbound->remainder = remainder;
		statement->partbound->location = -1;
		statements = lappend(statements, statement);
	}
	return statements;
}

bool
kluster_covers_parts(Oid relid)
{
	return kluster_is_distributed(relid) && kluster_follows_new_rule("whole tables", true);
}

static int
remainder_of(Oid part)
{
	const PartitionBoundSpec *bound = kluster_bound_of(part);

	KLUSTER_ASSERT(bound != NULL);
	return bound->remainder;
}

static bool
is_named_after(Oid part, const char *table)
{
	const char *name = get_rel_name(part);
	int remainder = remainder_of(part);

	/* Any number in the name may be the series. */
	for (const char *rest = name; (rest = strchr(rest, '_')) != NULL; rest++)
		if (strcmp(name, name_of(table, (int) strtol(rest + 1, NULL, 10), remainder)) == 0)
			return true;
	return false;
}

/* A relation is renamed in its present schema, so the name must be free there too. */
static bool
can_have_name(Oid relid, const char *name, Oid schema)
{
	Oid present = get_rel_namespace(relid);

	return (get_relname_relid(name, present) == relid || !is_taken(name, present)) &&
		   (schema == present || !is_taken(name, schema));
}

static bool
can_have_series(Oid table, const List *parts, int series)
{
	const ListCell *cell;

	foreach(cell, parts)
		if (!can_have_name(lfirst_oid(cell),
						   name_of(get_rel_name(table), series, remainder_of(lfirst_oid(cell))),
						   get_rel_namespace(table)))
			return false;
	return true;
}

static void
give_name(Oid relid, const char *name)
{
	if (strcmp(get_rel_name(relid), name) != 0)
		RenameRelationInternal(relid, name, true, get_rel_relkind(relid) == RELKIND_PARTITIONED_INDEX);
	CommandCounterIncrement();
}

static void
name_after_table(Oid table, const List *parts)
{
	char *decision = psprintf("series of %s: ", kluster_quoted_name(table));
	const char *decided = kluster_replaying() ? kluster_decision_after(decision) : NULL;
	int series = decided == NULL ? 0 : atoi(decided);
	const ListCell *cell;

	while (!kluster_replaying() && !can_have_series(table, parts, series))
		series++;
	if (!kluster_replaying())
		kluster_decide(psprintf("%s%d", decision, series));
	foreach(cell, parts)
		give_name(lfirst_oid(cell), name_of(get_rel_name(table), series, remainder_of(lfirst_oid(cell))));
}

/* Locks and tracks them. NIL if the statement leaves them alone. */
static List *
parts_to_change(Oid relid)
{
	CommandCounterIncrement();
	if (!kluster_covers_parts(relid))
		return NIL;
	(void) find_inheritance_children(relid, AccessExclusiveLock);
	kluster_track_change_of_all(relid, AccessExclusiveLock);
	return kluster_table_parts(relid);
}

void
kluster_rename_parts(Oid relid, const char *former)
{
	List *renamed = NIL;
	ListCell *cell;

	foreach(cell, parts_to_change(relid))
		if (get_rel_namespace(lfirst_oid(cell)) == get_rel_namespace(relid) &&
			is_named_after(lfirst_oid(cell), former))
			renamed = lappend_oid(renamed, lfirst_oid(cell));
	if (renamed != NIL)
		name_after_table(relid, renamed);
}

void
kluster_rename_key_of_parts(Oid relid, const char *former, const char *name)
{
	ListCell *part;
	ListCell *cell;

	foreach(part, parts_to_change(relid))
		foreach(cell, kluster_own_foreign_keys(lfirst_oid(part)))
		{
			const KlusterForeignKey *key = lfirst(cell);

			if (OidIsValid(key->parent) && strcmp(key->name, former) == 0 &&
				!ConstraintNameIsUsed(CONSTRAINT_RELATION, key->relid, name))
				RenameConstraintById(key->constraint, name);
		}
	CommandCounterIncrement();
}

static void
move_part(Oid relid, Oid schema)
{
	Relation part = table_open(relid, NoLock);
	ListCell *cell;

	KLUSTER_ASSERT(kluster_has_exclusive_lock(relid));
	foreach(cell, RelationGetIndexList(part))
	{
		Oid index = lfirst_oid(cell);
		char *name = get_rel_name(index);

		for (int number = 1; !can_have_name(index, name, schema); number++)
			name = makeObjectName(get_rel_name(index), NULL, psprintf("%d", number));
		give_name(index, name);
	}
	AlterTableNamespaceInternal(part, RelationGetNamespace(part), schema, new_object_addresses());
	table_close(part, NoLock);
	CommandCounterIncrement();
}

void
kluster_gather_parts(Oid relid)
{
	List *parts = parts_to_change(relid);
	Oid schema = get_rel_namespace(relid);
	bool keep_names = true;
	ListCell *cell;

	foreach(cell, parts)
		keep_names = keep_names && can_have_name(lfirst_oid(cell), get_rel_name(lfirst_oid(cell)), schema);
	if (kluster_follows_new_rule("other names of parts", !keep_names) && parts != NIL)
		name_after_table(relid, parts);
	foreach(cell, parts)
		if (get_rel_namespace(lfirst_oid(cell)) != schema)
			move_part(lfirst_oid(cell), schema);
}

/* The last table that was created with distribute_by. */
static Oid expects_parts = InvalidOid;

void
kluster_expect_parts(Oid relid)
{
	expects_parts = relid;
}

bool
kluster_may_be_distributed(Oid relid)
{
	return kluster_has_hash_key(relid) && (relid == expects_parts || kluster_replaying() ||
										   kluster_manages_parts() || kluster_is_distributed(relid));
}

bool
kluster_acts_as_ordinary(Oid relid)
{
	return kluster_may_be_distributed(relid) && kluster_follows_new_rule(KLUSTER_AS_ORDINARY, true);
}
