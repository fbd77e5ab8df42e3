/*
 * after_vacuum.c: what VACUUM and ANALYZE leave to do (see after_vacuum.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "definitions/statistics/after_vacuum.h"
#include "definitions/statistics/tasks.h"
#include "read/statistics/activity.h"
#include "read/statistics/shown_counts.h"
#include "read/statistics/tally.h"
#include "table/part.h"
#include "table/table_shape.h"

static bool
is_on(const VacuumStmt *statement, const char *option)
{
	ListCell *cell;

	foreach(cell, statement->options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, option) == 0)
			return defGetBoolean(lfirst(cell));
	return false;
}

static List *
all_relations(void)
{
	Relation catalog = table_open(RelationRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *relids = NIL;
	HeapTuple row;

	while (HeapTupleIsValid(row = systable_getnext(scan)))
		relids = lappend_oid(relids, ((Form_pg_class) GETSTRUCT(row))->oid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return relids;
}

/* For VACUUM in memory that outlives commits. ANALYZE also runs in workers, which have no portal. */
static List *
relations_of(const VacuumStmt *statement)
{
	MemoryContext caller =
		MemoryContextSwitchTo(statement->is_vacuumcmd ? PortalContext : CurrentMemoryContext);
	List *relids = statement->rels == NIL && !is_on(statement, "only_database_stats") ? all_relations() : NIL;
	ListCell *cell;

	foreach(cell, statement->rels)
	{
		Oid relid = RangeVarGetRelid(lfirst_node(VacuumRelation, cell)->relation, NoLock, true);

		if (OidIsValid(relid))
			relids = list_concat(relids, find_all_inheritors(relid, NoLock, NULL));
	}
	MemoryContextSwitchTo(caller);
	return relids;
}

/* False if it was dropped meanwhile. */
static bool
is_own(Oid relid)
{
	Oid owner = GetSysCacheOid1(RELOID, Anum_pg_class_relowner, ObjectIdGetDatum(relid));

	return OidIsValid(owner) && has_privs_of_role(GetUserId(), owner);
}

/* In a transaction of its own, so that only one table is locked at a time. */
static void
take_sample(Oid relid, bool skips_locked)
{
	if (ActiveSnapshotSet())
		PopActiveSnapshot();
	CommitTransactionCommand();
	StartTransactionCommand();
	if (skips_locked && !ConditionalLockRelationOid(relid, ShareUpdateExclusiveLock))
		return;
	PushActiveSnapshot(GetTransactionSnapshot());
	kluster_show_as_automatic(relid, kluster_analyze_relation);
	PopActiveSnapshot();
}

void
kluster_after_vacuum(const VacuumStmt *statement)
{
	bool has_analyzed = !statement->is_vacuumcmd || is_on(statement, "analyze");
	bool skips_locked = is_on(statement, "skip_locked");
	ListCell *cell;

	foreach(cell, relations_of(statement))
	{
		Oid relid = lfirst_oid(cell);

		if (!is_own(relid))
			continue;
		if (has_analyzed && get_rel_relkind(relid) == RELKIND_MATVIEW)
			kluster_order_tasks_at_commit(relid, KLUSTER_TO_PUBLISH);
		else if (!has_analyzed && (kluster_is_managed(relid) || kluster_is_distributed(relid)))
			take_sample(relid, skips_locked);
	}
}
