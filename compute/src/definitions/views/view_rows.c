/*
 * view_rows.c: stores the rows of materialized views on the shards (see view_rows.h).
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"

#include "base/ddl_settings.h"
#include "base/elevation.h"
#include "cluster/advisory/advisory.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_session.h"
#include "definitions/views/view_format.h"
#include "definitions/views/view_rows.h"
#include "table/shape_text.h"

typedef struct Content
{
	int64 number;
	Tuplestorestate *parts;
} Content;

/* What this transaction has done, also in subtransactions that were rolled back. */
typedef struct Changes
{
	List *contents;	  /* of Content */
	List *dropped;	  /* views */
	bool follows_log; /* it applies an entry, whose transaction has changed the shards */
	MemoryContextCallback forget;
} Changes;

static Changes *changes = NULL;

static void
forget_changes(void *argument)
{
	changes = NULL;
}

/* In the memory of the transaction. */
static Changes *
own_changes(void)
{
	if (changes != NULL)
		return changes;
	changes = MemoryContextAllocZero(TopTransactionContext, sizeof(Changes));
	changes->follows_log = kluster_replaying();
	changes->forget.func = forget_changes;
	MemoryContextRegisterResetCallback(TopTransactionContext, &changes->forget);
	return changes;
}

/* Runs a statement as the extension's owner. `bytes`: its parameter; NULL: none. Returns the first value; 0 without a row. */
static int64
run(const char *sql, const bytea *bytes)
{
	KlusterElevation elevation = kluster_elevate();
	Oid type = BYTEAOID;
	Datum value = PointerGetDatum(bytes);
	int64 found = 0;

	/* The refreshes of others are no conflict for a transaction in REPEATABLE READ. */
	PushActiveSnapshot(FirstSnapshotSet ? GetLatestSnapshot() : GetTransactionSnapshot());
	SPI_connect();
	if (SPI_execute_snapshot(SPI_prepare(sql, bytes != NULL, &type), &value, NULL, GetActiveSnapshot(),
							 InvalidSnapshot, false, true, 0) < 0)
		elog(ERROR, "cannot access the rows of materialized views");
	if (SPI_tuptable != NULL && SPI_processed > 0)
		found = strtoll(SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1), NULL, 10);
	SPI_finish();
	PopActiveSnapshot();
	kluster_end_elevation(&elevation);
	return found;
}

bool
kluster_fills_view(const Node *statement)
{
	return IsA(statement, RefreshMatViewStmt) ||
		   (IsA(statement, CreateTableAsStmt) &&
			((const CreateTableAsStmt *) statement)->objtype == OBJECT_MATVIEW);
}

/* InvalidOid if the database has none yet. */
static Oid
view_rows_table(void)
{
	AcceptInvalidationMessages();
	return get_relname_relid(KLUSTER_VIEW_ROWS, get_namespace_oid("kluster", false));
}

void
kluster_provide_view_rows(void)
{
	KlusterAdvisoryLock lock = {.mode = ExclusiveLock};

	if (OidIsValid(view_rows_table()))
		return;
	SET_LOCKTAG_ADVISORY(lock.tag, MyDatabaseId, 0, 0, KLUSTER_VIEW_ROWS_KEY);
	(void) kluster_advisory_lock(&lock, false, true);
	if (OidIsValid(view_rows_table()))
		return;
	(void) run(
		"CREATE TABLE kluster." KLUSTER_VIEW_ROWS
		" (content bigint, part integer, bytes bytea NOT NULL, PRIMARY KEY (content, part)) WITH (shard = 'all')",
		NULL);
	/* Dumps leave it out then, and fill the views anew, as those of PostgreSQL do. */
	(void) run("ALTER EXTENSION kluster ADD FOREIGN TABLE kluster." KLUSTER_VIEW_ROWS, NULL);
}

/* The former content stays without a view until the commit. */
static void
assign(Oid view, int64 content)
{
	(void) own_changes();
	(void) run(psprintf("UPDATE kluster.view_contents SET relid = NULL WHERE relid = %u", view), NULL);
	if (content != 0)
		(void) run(psprintf("INSERT INTO kluster.view_contents VALUES (" INT64_FORMAT ", %u)", content, view),
				   NULL);
}

/* The store outlives subtransactions. */
static Content *
new_content(void)
{
	Changes *own = own_changes();
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);
	ResourceOwner owner = CurrentResourceOwner;
	Content *content = palloc(sizeof(Content));
	uint64 random;

	if (!pg_strong_random(&random, sizeof(random)))
		elog(ERROR, "cannot generate a random number");
	content->number = (int64) (random >> 1) | 1;
	CurrentResourceOwner = TopTransactionResourceOwner;
	content->parts = tuplestore_begin_heap(false, false, work_mem);
	CurrentResourceOwner = owner;
	own->contents = lappend(own->contents, content);
	MemoryContextSwitchTo(caller);
	return content;
}

void
kluster_keep_view_rows(Oid view, KlusterLogEntry *entry)
{
	Relation relation;
	Content *content = NULL;

	CommandCounterIncrement();
	relation = table_open(view, NoLock);
	if (RelationIsPopulated(relation))
	{
		content = new_content();
		kluster_write_view_parts(relation, content->parts);
		entry->settings =
			kluster_with_note(entry->settings, KLUSTER_VIEW_ROWS, psprintf(INT64_FORMAT, content->number));
	}
	table_close(relation, NoLock);
	assign(view, content == NULL ? 0 : content->number);
}

void
kluster_follow_view_content(Oid view)
{
	const char *note = kluster_entry_note(KLUSTER_VIEW_ROWS);

	assign(view, note == NULL ? 0 : strtoll(note, NULL, 10));
}

int64
kluster_view_content(Oid view)
{
	return run(psprintf("SELECT content FROM kluster.view_contents WHERE relid = %u", view), NULL);
}

void
kluster_note_dropped_view(Oid relid)
{
	MemoryContext caller;

	if (get_rel_relkind(relid) != RELKIND_MATVIEW || kluster_local_ddl ||
		!OidIsValid(get_relname_relid("view_contents", get_namespace_oid("kluster", true))))
		return;
	caller = MemoryContextSwitchTo(TopTransactionContext);
	own_changes()->dropped = lappend_oid(own_changes()->dropped, relid);
	MemoryContextSwitchTo(caller);
}

static void
store(const Content *content)
{
	TupleTableSlot *slot = MakeSingleTupleTableSlot(kluster_view_part_columns(), &TTSOpsMinimalTuple);
	bool is_null;

	for (int part = 0; tuplestore_gettupleslot(content->parts, true, false, slot); part++)
		(void) run(psprintf("INSERT INTO kluster." KLUSTER_VIEW_ROWS " VALUES (" INT64_FORMAT ", %d, $1)",
							content->number, part),
				   (const bytea *) DatumGetPointer(slot_getattr(slot, 1, &is_null)));
	ExecDropSingleTupleTableSlot(slot);
}

static void
delete_content(int64 content)
{
	char *condition = psprintf("WHERE content = " INT64_FORMAT, content);
	KlusterTableShape *place = kluster_read_place(view_rows_table());
	ListCell *cell;

	if (!IsolationUsesXactSnapshot())
	{
		(void) run(psprintf("DELETE FROM kluster." KLUSTER_VIEW_ROWS " %s", condition), NULL);
		return;
	}
	/* The content may be newer than the snapshot. */
	foreach(cell, kluster_shards_of(place))
		kluster_work_do(
			&(KlusterWork){.shard = (uint32) lfirst_int(cell),
						   .at_commit =
							   psprintf("DELETE FROM %s %s",
										kluster_table_text(place->database, place->table), condition)});
}

static void
delete_former_contents(void)
{
	int64 former;

	while ((former =
				run("DELETE FROM kluster.view_contents WHERE content ="
					" (SELECT min(content) FROM kluster.view_contents WHERE relid IS NULL) RETURNING content",
					NULL)) != 0)
		if (!changes->follows_log && OidIsValid(view_rows_table()))
			delete_content(former);
}

void
kluster_store_view_rows(void)
{
	ListCell *cell;

	if (changes == NULL)
		return;
	foreach(cell, changes->dropped)
		if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_MATVIEW)
			assign(lfirst_oid(cell), 0);
	delete_former_contents();
	foreach(cell, changes->contents)
	{
		Content *content = lfirst(cell);

		if (run(psprintf("SELECT 1 FROM kluster.view_contents WHERE content = " INT64_FORMAT,
						 content->number),
				NULL) != 0)
			store(content);
		tuplestore_end(content->parts);
	}
	changes->contents = NIL;
}
