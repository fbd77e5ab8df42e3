/*
 * tasks.c: publishes, loads and renews statistics (see tasks.h).
 *
 * DDL of other compute nodes keeps its locks here until this node has applied it. So a table that is locked has the same name and
 * definition as on the node that has published its statistics, or a later one.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "commands/dbcommands.h"
#include "commands/vacuum.h"
#include "executor/spi.h"
#include "postmaster/autovacuum.h"
#include "utils/hsearch.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "base/compat.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_store.h"
#include "definitions/statistics/content.h"
#include "definitions/statistics/seal.h"
#include "definitions/statistics/store.h"
#include "definitions/statistics/tasks.h"
#include "definitions/statistics/yielding.h"
#include "read/statistics/estimate.h"
#include "read/statistics/activity.h"
#include "read/statistics/shown_counts.h"
#include "table/table_shape.h"
#include "topology/closure.h"

#define VERSIONS "kluster.statistics_versions"

/* In ms; how long to wait for entries of the DDL log. */
#define PATIENCE 1000

/* Returns the rows as arrays of numbers, with 0 for NULL. */
static List *
run(const char *sql)
{
	MemoryContext caller = CurrentMemoryContext;
	List *rows = NIL;

	SPI_connect();
	if (SPI_execute(sql, false, 0) < 0)
		elog(ERROR, "cannot access the versions of statistics");
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; SPI_tuptable != NULL && i < SPI_processed; i++)
	{
		int64 *row = palloc0(sizeof(int64) * SPI_tuptable->tupdesc->natts);

		for (int column = 0; column < SPI_tuptable->tupdesc->natts; column++)
		{
			char *text = SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, column + 1);

			row[column] = text == NULL ? 0 : strtoll(text, NULL, 10);
		}
		rows = lappend(rows, row);
	}
	SPI_finish();
	return rows;
}

static int64
own_version(Oid relid)
{
	return *(int64 *) linitial(
		run(psprintf("SELECT max(version) FROM " VERSIONS " WHERE relid = %u", relid)));
}

static void
set_own_version(Oid relid, int64 version)
{
	(void) run(psprintf("INSERT INTO " VERSIONS " VALUES (%u, " INT64_FORMAT
						") ON CONFLICT (relid) DO UPDATE SET version = excluded.version",
						relid, version));
}

/* Makes the new size visible, which is stored without a new command. */
static void
refresh_table(void)
{
	(void) GetCurrentCommandId(true);
	CommandCounterIncrement();
	AcceptInvalidationMessages();
}

static void
note_statistics(Relation table, int64 changes)
{
	kluster_note_statistics(kluster_lock_activity(MyDatabaseId, RelationGetRelid(table)),
							table->rd_rel->reltuples, changes);
	kluster_unlock_activity();
}

static double
change_limit(Relation table)
{
	return kluster_change_limit(&(KlusterActivity){.analyzed = table->rd_rel->reltuples});
}

/* The changes of a partition count for its parent once it has been analyzed, so writers need not look for parents. */
static void
pass_to_parent(Relation table, int64 changes)
{
	KlusterActivity *activity;
	Oid parent;
	uint64 name;
	float4 analyzed;

	if (!table->rd_rel->relispartition || !autovacuum_start_daemon)
		return;
	parent = get_partition_parent(RelationGetRelid(table), true);
	name = kluster_name_hash_of(parent);
	analyzed = kluster_analyzed_rows(parent);
	activity = kluster_lock_activity(MyDatabaseId, parent);
	kluster_rebase_activity(activity, analyzed);
	activity->name = name;
	activity->unsent += name == 0 ? 0 : changes;
	activity->changed_at = GetCurrentTimestamp();
	activity->tasks |= KLUSTER_TO_CHECK;
	/* More partitions may follow. */
	activity->not_before = Max(activity->not_before, activity->changed_at + USECS_PER_SEC);
	kluster_unlock_activity();
}

static void
publish(Relation table, KlusterStoredTable *stored, bool is_automatic)
{
	stored->version =
		kluster_store_content(stored, kluster_seal(kluster_export_statistics(table, is_automatic)));
	set_own_version(RelationGetRelid(table), stored->version);
	pass_to_parent(table, is_automatic ? stored->changes : 0);
	stored->changes = 0;
}

/* It is no sample, so the changes stay counted. Earlier versions would show the unknown size as a number of live rows. */
static void
publish_reset(Relation table, KlusterStoredTable *stored)
{
	if (stored->version == 0 || table->rd_rel->reltuples >= 0 || kluster_store_has_nodes_before(9))
		return;
	stored->version = kluster_store_content(&(KlusterStoredTable){.name = stored->name},
											kluster_seal(kluster_export_statistics(table, true)));
	set_own_version(RelationGetRelid(table), stored->version);
}

/* Returns false if this node cannot read them. */
static bool
try_import(Relation table, StringInfo content, bool only_missing)
{
	MemoryContext caller = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	uint32 held = InterruptHoldoffCount;
	volatile bool is_imported = true;

	BeginInternalSubTransaction(NULL);
	PG_TRY();
	{
		kluster_import_statistics(table, content, only_missing);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		ErrorData *failure;

		MemoryContextSwitchTo(caller);
		if (geterrcode() == ERRCODE_QUERY_CANCELED || geterrcode() == ERRCODE_LOCK_NOT_AVAILABLE)
			PG_RE_THROW();
		failure = CopyErrorData();
		kluster_dismiss_error(held);
		RollbackAndReleaseCurrentSubTransaction();
		ereport(LOG, (errmsg("cannot load the statistics of table \"%s\" from another compute node: %s",
							 RelationGetRelationName(table), failure->message)));
		is_imported = false;
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
	CurrentResourceOwner = owner;
	return is_imported;
}

/* All its partitions. NIL if one is not from CREATE TABLE; such a table may not even exist on its shard. */
static List *
managed_tables(Relation table)
{
	List *leaves = NIL;
	ListCell *cell;

	if (table->rd_rel->relkind != RELKIND_PARTITIONED_TABLE)
		return kluster_is_managed(RelationGetRelid(table)) ? list_make1_oid(RelationGetRelid(table)) : NIL;
	foreach(cell, find_all_inheritors(RelationGetRelid(table), NoLock, NULL))
		if (kluster_is_managed(lfirst_oid(cell)))
			leaves = lappend_oid(leaves, lfirst_oid(cell));
		else if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_PARTITIONED_TABLE)
			return NIL;
	return leaves;
}

/* InnoDB saves its estimate only now and then. After a restore or a crash, it can be that of the table before its load. */
static bool
has_other_size(const KlusterTable *table, double analyzed)
{
	return kluster_sizes_differ(kluster_rows_at_shard(table), analyzed) ||
		   (analyzed <= autovacuum_anl_thresh &&
			kluster_has_more_rows(table, (int64) analyzed + autovacuum_anl_thresh));
}

static bool
needs_sample(Relation table, const KlusterStoredTable *stored)
{
	double analyzed = Max(table->rd_rel->reltuples, 0);
	double rows = 0;
	List *leaves = managed_tables(table);
	ListCell *cell;

	if (leaves == NIL)
	{
		KlusterStoredTable seen = {stored->name, -stored->changes};

		/* Otherwise it would be due all the time. */
		kluster_add_stored_changes(get_database_name(MyDatabaseId), list_make1(&seen));
		note_statistics(table, 0);
		return false;
	}
	if (stored->changes > change_limit(table))
		return true;
	if (analyzed > autovacuum_anl_thresh && (stored->version == 0 || kluster_has_unanalyzed_index(table)))
		return true;
	if (table->rd_rel->relkind != RELKIND_PARTITIONED_TABLE)
		return has_other_size(kluster_table(RelationGetRelid(table)), analyzed);
	foreach(cell, leaves)
		rows += Max(kluster_analyzed_rows(lfirst_oid(cell)), 0);
	return kluster_sizes_differ(rows, analyzed);
}

static bool is_analyzing = false;

void
kluster_refuse_nested_vacuum(const VacuumStmt *statement)
{
	if (is_analyzing)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("%s cannot be executed from VACUUM or ANALYZE",
							   statement->is_vacuumcmd ? "VACUUM" : "ANALYZE")));
}

void
kluster_analyze_relation(Oid relid)
{
	VacuumParams parameters = {.options = VACOPT_ANALYZE, .log_min_duration = Log_autovacuum_min_duration};

	is_analyzing = true;
	PG_TRY();
	{
		analyze_rel(relid, NULL, &parameters, NIL, true, NULL);
	}
	PG_FINALLY();
	{
		is_analyzing = false;
	}
	PG_END_TRY();
}

static bool
lock_children(Oid relid)
{
	ListCell *cell;

	foreach(cell, find_all_inheritors(relid, NoLock, NULL))
		if (lfirst_oid(cell) != relid && !kluster_lock_yielding(lfirst_oid(cell)))
			return false;
	return true;
}

/* Returns false if another compute node does it, or has just done it. */
static bool
take_sample(Relation table, int64 version, uint64 name)
{
	KlusterStoredTable stored;
	bool is_first;

	if (!lock_children(RelationGetRelid(table)) || !kluster_claim_sample(name))
		return false;
	stored = kluster_stored_table(name);
	is_first = stored.version == version;
	if (is_first)
	{
		kluster_show_as_automatic(RelationGetRelid(table), kluster_analyze_relation);
		CacheInvalidateRelcache(table);
		refresh_table();
		publish(table, &stored, true);
		/* Rows may have been changed during the sample. */
		note_statistics(table, kluster_stored_table(name).changes);
	}
	kluster_end_sample_claim(name);
	return is_first;
}

static bool
work_on(Relation table, int tasks)
{
	KlusterStoredTable stored = kluster_stored_table(kluster_name_hash_of(RelationGetRelid(table)));
	bool publishes = (tasks & KLUSTER_TO_PUBLISH) != 0 && table->rd_rel->reltuples >= 0;

	/* Also before a publication, because another node may have analyzed other columns. */
	if (stored.version != 0 && stored.version != own_version(RelationGetRelid(table)))
	{
		StringInfo content = kluster_stored_content(&stored);

		if (content == NULL)
			return false;
		content = kluster_unseal(content);
		if (content != NULL && try_import(table, content, publishes))
		{
			refresh_table();
			if (!publishes)
				note_statistics(table, stored.changes);
		}
		else if (!publishes)
			tasks |= KLUSTER_TO_CHECK;
		set_own_version(RelationGetRelid(table), stored.version);
	}
	else if ((tasks & KLUSTER_TO_RESET) != 0)
		publish_reset(table, &stored);
	if (publishes)
		publish(table, &stored, false);
	if ((tasks & KLUSTER_TO_SAMPLE) != 0 && stored.version == 0 && managed_tables(table) != NIL)
		return take_sample(table, stored.version, stored.name);
	if ((tasks & KLUSTER_TO_CHECK) == 0 || !autovacuum_start_daemon || !needs_sample(table, &stored))
		return true;
	return take_sample(table, stored.version, stored.name);
}

/* Each compute node has the rows in a file of its own, so a publication only tells it to analyze them. */
static void
work_on_view(Relation view, int tasks)
{
	Oid relid = RelationGetRelid(view);
	KlusterStoredTable stored = kluster_stored_table(kluster_name_hash_of(relid));

	if ((tasks & KLUSTER_TO_PUBLISH) != 0)
		publish(view, &stored, false);
	else if (stored.version != 0 && stored.version != own_version(relid))
	{
		kluster_analyze_relation(relid);
		set_own_version(relid, stored.version);
	}
}

bool
kluster_do_table_tasks(Oid relid, int tasks)
{
	Relation table;
	bool is_done = true;

	if (!kluster_lock_yielding(relid))
		return false;
	if ((!kluster_is_sharded(relid) && get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE &&
		 get_rel_relkind(relid) != RELKIND_MATVIEW) ||
		get_rel_persistence(relid) == RELPERSISTENCE_TEMP)
	{
		kluster_forget_activity(MyDatabaseId, relid);
		return true;
	}
	table = table_open(relid, NoLock);
	if (table->rd_rel->relkind == RELKIND_MATVIEW)
		work_on_view(table, tasks);
	else
		is_done = work_on(table, tasks);
	table_close(table, NoLock);
	return is_done;
}

bool
kluster_do_database_tasks(int tasks)
{
	HASHCTL control = {.keysize = sizeof(uint64),
					   .entrysize = sizeof(KlusterStoredTable),
					   .hcxt = CurrentMemoryContext};
	HTAB *unmatched =
		hash_create("kluster stored tables", 64, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	List *stored = kluster_stored_tables();
	List *orphans = NIL;
	bool has_room = true;
	ListCell *cell;

	/* Then this node has all of these tables that still exist. */
	if (!kluster_ddl_await(kluster_store_newest(), PATIENCE))
		return false;
	AcceptInvalidationMessages();
	foreach(cell, stored)
		memcpy(hash_search(unmatched, lfirst(cell), HASH_ENTER, NULL), lfirst(cell),
			   sizeof(KlusterStoredTable));
	foreach(
		cell,
		run("SELECT objid, version FROM (SELECT ftrelid FROM pg_foreign_table UNION ALL SELECT partrelid FROM pg_partitioned_table"
			" UNION ALL SELECT oid FROM pg_class WHERE relkind = 'm') AS tables (objid) LEFT JOIN " VERSIONS
			" ON relid = objid"))
	{
		const int64 *row = lfirst(cell);
		uint64 name = kluster_name_hash_of((Oid) row[0]);
		const KlusterStoredTable *found = hash_search(unmatched, &name, HASH_REMOVE, NULL);
		int wanted = tasks & KLUSTER_TO_CHECK;

		if (found != NULL && found->version != 0)
			wanted = (found->version != row[1] ? KLUSTER_TO_LOAD : 0) |
					 (found->changes > autovacuum_anl_thresh || kluster_is_closed() ? wanted : 0);
		if (wanted != 0)
			has_room = kluster_order_tasks(MyDatabaseId, (Oid) row[0], wanted) && has_room;
	}
	foreach(cell, stored)
		if (hash_search(unmatched, lfirst(cell), HASH_FIND, NULL) != NULL)
			orphans = lappend(orphans, lfirst(cell));
	kluster_delete_stored_tables(orphans);
	(void) run("DELETE FROM " VERSIONS " WHERE NOT EXISTS (SELECT FROM pg_class WHERE oid = relid)");
	return has_room;
}
