/*
 * takeover.c: moves large objects from the catalogs to the shards (see takeover.h).
 */
#include "postgres.h"

#include <sys/stat.h>

#include "access/xact.h"
#include "catalog/pg_largeobject.h"
#include "catalog/pg_largeobject_metadata.h"
#include "common/relpath.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/lmgr.h"
#include "storage/shmem.h"
#include "tcop/tcopprot.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/wait_event.h"

#include "base/shared_memory.h"
#include "base/worker.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/write_gate/write_gate.h"
#include "large_objects/local_object.h"
#include "large_objects/object_tables.h"
#include "large_objects/takeover.h"
#include "remote/connections/fence.h"
#include "topology/closure.h"
#include "topology/topology.h"

#define OBJECTS_PER_TRANSACTION 50

/* In ms. */
#define FIRST_PAUSE 200
#define LONGEST_PAUSE 60000

extern PGDLLEXPORT void kluster_takeover_main(Datum argument);
extern PGDLLEXPORT void kluster_database_takeover_main(Datum argument);

/* Set by the worker of a database. */
static bool *is_done = NULL;

static void
begin(void)
{
	bool found;

	is_done = ShmemInitStruct("kluster takeover", sizeof(bool), &found);
}

void
kluster_takeover_init(void)
{
	kluster_share(sizeof(bool), NULL, begin);
	kluster_register_worker("kluster_takeover_main", "takeover of large objects");
}

/* Returns the OID of the copy; InvalidOid if `id` is taken. */
static Oid
copy_object(const KlusterObject *object, Oid id)
{
	KlusterObject copy = *object;

	copy.id = id;
	if (!kluster_add_object(&copy))
		return InvalidOid;
	(void) kluster_object_rows(psprintf("INSERT INTO " KLUSTER_OBJECT_PAGES
										" SELECT '%u', page, bytes FROM %s WHERE id = '%u'",
										copy.id, kluster_pages_of(object), object->id),
							   NULL);
	return copy.id;
}

static bool
are_equal(const KlusterObject *local, const KlusterObject *stored)
{
	return stored->rights != NULL && strcmp(local->rights, stored->rights) == 0 &&
		   local->size == stored->size &&
		   strcmp(kluster_object_literal(local->comment), kluster_object_literal(stored->comment)) == 0 &&
		   kluster_object_number(psprintf(
			   "SELECT count(*) FROM (SELECT * FROM %s WHERE id = '%u') AS l FULL JOIN (SELECT * FROM %s WHERE id = '%u') AS s USING (page) WHERE l.bytes IS DISTINCT FROM s.bytes",
			   kluster_pages_of(local), local->id, kluster_pages_of(stored), local->id)) == 0;
}

static void
separate(const KlusterObject *local, const KlusterObject *stored)
{
	KlusterObject note = {.id = local->id, .comment = stored->comment};

	if (stored->rights != NULL)
		note.comment = psprintf("Several compute nodes had an object with this OID. The first one is %u now.",
								copy_object(stored, InvalidOid));
	note.comment = psprintf("%s That of %s is %u.", note.comment, kluster_topology()->comp_name,
							copy_object(local, InvalidOid));
	kluster_delete_object(note.id);
	(void) kluster_add_object(&note);
	ereport(WARNING,
			(errmsg("large object %u is ambiguous", note.id), errdetail_internal("%s", note.comment)));
}

/* A literal for this node. One row has the receipts of all nodes for an OID. */
static char *
own_receipt(void)
{
	return psprintf("'(%u)'::bytea", kluster_topology()->comp_id);
}

/* Returns false if it exists. Unlike a read, this waits for a transaction that a crash has left prepared. */
static bool
add_receipt(Oid id)
{
	return kluster_object_rows(
			   psprintf("INSERT INTO " KLUSTER_OBJECT_PAGES " AS former VALUES (" KLUSTER_RECEIPTS ", %d, %s)"
						" ON CONFLICT (id, page) DO UPDATE SET bytes = former.bytes || excluded.bytes"
						" WHERE position(excluded.bytes IN former.bytes) = 0 RETURNING page",
						(int32) id, own_receipt()),
			   NULL) != NIL;
}

bool
kluster_has_receipt(Oid id)
{
	return kluster_shares_objects() && kluster_has_object_tables() &&
		   kluster_object_number(psprintf("SELECT position(%s IN bytes) FROM " KLUSTER_OBJECT_PAGES
										  " WHERE id = " KLUSTER_RECEIPTS
										  " AND page = %d AND " KLUSTER_SEES_OBJECT_TABLES,
										  own_receipt(), (int32) id)) > 0;
}

PG_FUNCTION_INFO_V1(kluster_is_object_left_over);

/* False for an object that is taken over during the calling statement, which may not see the copy. */
Datum
kluster_is_object_left_over(PG_FUNCTION_ARGS)
{
	Oid id = PG_GETARG_OID(0);

	if (!kluster_has_receipt(id))
		PG_RETURN_BOOL(false);
	LockDatabaseObject(LargeObjectRelationId, id, 0, AccessShareLock);
	UnlockDatabaseObject(LargeObjectRelationId, id, 0, AccessShareLock);
	PG_RETURN_BOOL(LargeObjectExists(id));
}

void
kluster_take_object_over(Oid id)
{
	KlusterObject *local;
	KlusterObject *stored = NULL;

	if (!LargeObjectExists(id) || kluster_is_stand_in(id))
		return;
	kluster_provide_object_tables();
	LockDatabaseObject(LargeObjectRelationId, id, 0, AccessExclusiveLock);
	if ((local = kluster_local_object(id)) == NULL)
		return;
	if (add_receipt(id))
		while (stored == NULL && !OidIsValid(copy_object(local, id)))
			stored = kluster_stored_object(id, true);
	if (stored != NULL && !are_equal(local, stored))
		separate(local, stored);
	kluster_drop_local_object(id);
}

static void
begin_worker(const char *database)
{
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	kluster_connect_worker(database);
}

static List *
begin_with_rows(const char *sql)
{
	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	return kluster_object_rows(sql, NULL);
}

static void
commit(void)
{
	PopActiveSnapshot();
	CommitTransactionCommand();
	kluster_free_old_topologies();
}

void
kluster_database_takeover_main(Datum argument)
{
	bool has_more = true;

	begin_worker(MyBgworkerEntry->bgw_extra);
	while (has_more)
	{
		List *rows =
			begin_with_rows("SELECT oid FROM ONLY pg_largeobject_metadata ORDER BY 1 LIMIT " CppAsString2(
				OBJECTS_PER_TRANSACTION));
		ListCell *cell;

		has_more = rows != NIL && kluster_shares_objects();
		foreach(cell, has_more ? rows : NIL)
		{
			kluster_gate_write("the takeover of large objects");
			kluster_take_object_over(atooid(((char **) lfirst(cell))[0]));
		}
		commit();
	}
	*is_done = true;
	proc_exit(0);
}

/* An empty file saves the connection to a database. After VACUUM FULL the catalog has another file. */
static bool
may_have_objects(Oid database, Oid space)
{
	struct stat file;

	return stat(psprintf("%s/%u", GetDatabasePath(database, space), LargeObjectMetadataRelationId), &file) !=
			   0 ||
		   file.st_size > 0;
}

/* Their names, without those in `done`. */
static List *
remaining_databases(List *done, MemoryContext context)
{
	List *rows = begin_with_rows(
		"SELECT oid, dattablespace, datname FROM pg_database WHERE datname NOT IN ('template0', 'template1')");
	List *names = NIL;
	ListCell *cell;

	MemoryContextReset(context);
	MemoryContextSwitchTo(context);
	foreach(cell, rows)
	{
		char **row = lfirst(cell);

		if (may_have_objects(atooid(row[0]), atooid(row[1])) && !list_member(done, makeString(row[2])))
			names = lappend(names, pstrdup(row[2]));
	}
	commit();
	MemoryContextSwitchTo(TopMemoryContext);
	return names;
}

void
kluster_takeover_main(Datum argument)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext, "kluster takeover", ALLOCSET_SMALL_SIZES);
	List *done = NIL;
	List *names;
	ListCell *cell;

	begin_worker(KLUSTER_HOME_DATABASE);
	for (long pause = FIRST_PAUSE; (names = remaining_databases(done, context)) != NIL;
		 pause = Min(2 * pause, LONGEST_PAUSE))
	{
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, pause, PG_WAIT_EXTENSION);
		if (!kluster_ddl_progress().following || !kluster_is_in_step() || kluster_is_closed())
			continue;
		foreach(cell, names)
		{
			const char *name = lfirst(cell);
			KlusterErrand errand = {"kluster_database_takeover_main", "takeover of large objects", name, name,
									strlen(name) + 1};

			*is_done = false;
			if (kluster_run_worker(&errand) && *is_done)
				done = lappend(done, makeString(pstrdup(name)));
		}
	}
	proc_exit(0);
}
