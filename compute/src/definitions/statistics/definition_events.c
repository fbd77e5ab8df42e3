/*
 * definition_events.c: what DDL means for statistics (see definition_events.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/pg_class.h"
#include "catalog/pg_database.h"
#include "catalog/pg_namespace.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "postmaster/autovacuum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "base/ddl_settings.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/statistics/definition_events.h"
#include "definitions/statistics/statistics_worker.h"
#include "definitions/statistics/store.h"
#include "read/statistics/activity.h"
#include "read/statistics/tally.h"
#include "table/table_shape.h"

typedef struct Named
{
	KlusterStoredTable before;
	Oid relid;
	AttrNumber column; /* 0: the table itself */
	char *column_name;
} Named;

/* In the memory of the transaction. It includes subtransactions that were rolled back. */
typedef struct Events
{
	List *tables;	/* of Named: dropped or altered */
	List *created;	/* relations of any kind */
	char *database; /* that is dropped */
	MemoryContextCallback forget;
} Events;

static Events *events = NULL;

static void
forget_events(void *argument)
{
	events = NULL;
}

/* The catalogs still show the former name. */
static void
note_table(Oid relid, AttrNumber column)
{
	Named *named;

	if ((!kluster_is_sharded(relid) && get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE) ||
		get_rel_persistence(relid) == RELPERSISTENCE_TEMP)
		return;
	named = palloc(sizeof(Named));
	*named = (Named){{.name = kluster_name_hash_of(relid)}, relid, column, get_attname(relid, column, true)};
	events->tables = lappend(events->tables, named);
}

static void
note_schema(Oid schema)
{
	Relation catalog = table_open(RelationRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	HeapTuple row;

	while (HeapTupleIsValid(row = systable_getnext(scan)))
		if (((Form_pg_class) GETSTRUCT(row))->relnamespace == schema)
			note_table(((Form_pg_class) GETSTRUCT(row))->oid, 0);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
}

void
kluster_note_for_statistics(ObjectAccessType access, Oid class, Oid object, int column)
{
	MemoryContext caller;

	if ((class != RelationRelationId && class != NamespaceRelationId && class != DatabaseRelationId) ||
		(access != OAT_POST_CREATE && access != OAT_POST_ALTER && access != OAT_DROP) ||
		(column != 0 && access == OAT_POST_CREATE) || !kluster_shares_statistics() || kluster_local_ddl ||
		kluster_replaying())
		return;
	caller = MemoryContextSwitchTo(TopTransactionContext);
	if (events == NULL)
	{
		events = palloc0(sizeof(Events));
		events->forget.func = forget_events;
		MemoryContextRegisterResetCallback(TopTransactionContext, &events->forget);
	}
	if (class == RelationRelationId && access == OAT_POST_CREATE)
		events->created = lappend_oid(events->created, object);
	else if (class == RelationRelationId)
		note_table(object, (AttrNumber) column);
	else if (class == NamespaceRelationId && access == OAT_POST_ALTER)
		note_schema(object);
	else if (class == DatabaseRelationId && access == OAT_DROP)
		events->database = get_database_name(object);
	MemoryContextSwitchTo(caller);
}

/* Are statistics stored that this node lacks? Either it has not loaded them yet, or ALTER TYPE has removed them with the values. */
static bool
lacks_stored(const Named *named)
{
	bool lacks = named->column == 0
					 ? kluster_analyzed_rows(named->relid) < 0
					 : OidIsValid(get_atttype(named->relid, named->column)) &&
						   !SearchSysCacheExists3(STATRELATTINH, ObjectIdGetDatum(named->relid),
												  Int16GetDatum(named->column),
												  BoolGetDatum(get_rel_relkind(named->relid) ==
															   RELKIND_PARTITIONED_TABLE));

	return lacks && kluster_stored_table(named->before.name).version != 0;
}

void
kluster_settle_statistics(void)
{
	int check = autovacuum_start_daemon ? KLUSTER_TO_CHECK : 0;
	List *freed = NIL;
	ListCell *cell;

	if (events == NULL)
		return;
	CommandCounterIncrement();
	foreach(cell, events->tables)
	{
		Named *named = lfirst(cell);
		uint64 name = kluster_name_hash_of(named->relid);

		/* Stored statistics know a column by its name, which another one may get. */
		bool is_renamed =
			name != named->before.name ||
			(named->column_name != NULL && get_attnum(named->relid, named->column_name) != named->column);
		bool is_lost = name != 0 && (is_renamed || named->column != 0) && lacks_stored(named);

		if (is_renamed || is_lost)
			freed = lappend(freed, &named->before);
		if (name == 0)
			kluster_forget_activity(MyDatabaseId, named->relid);
		else if (is_lost)
			kluster_order_tasks_at_commit(named->relid, KLUSTER_TO_SAMPLE);
		else if (is_renamed)
			kluster_order_tasks_at_commit(named->relid, KLUSTER_TO_PUBLISH | check);
	}
	foreach(cell, events->created)
	{
		Oid table = IndexGetRelation(lfirst_oid(cell), true);

		if (OidIsValid(table) && kluster_is_sharded(table) &&
			kluster_analyzed_rows(table) > autovacuum_anl_thresh)
			kluster_order_tasks_at_commit(table, check);
	}
	kluster_delete_stored_tables(freed);
	if (events->database != NULL)
		kluster_delete_stored_database(events->database);
}
