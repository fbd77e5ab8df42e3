/*
 * former_roles.c: keeps the names of former roles for the reporter.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup.h"
#include "access/table.h"
#include "catalog/pg_authid.h"
#include "nodes/parsenodes.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/snapmgr.h"

#include "activity/statements/former_roles.h"
#include "base/shared_memory.h"

#define PLACES 64

typedef struct Names
{
	slock_t lock;
	int count; /* PLACES + 1: too many */
	NameData names[PLACES];
} Names;

static Names *shared = NULL;

/* Those of this transaction. */
static Names own;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster former roles", sizeof(Names), &found);
	if (found)
		return;
	SpinLockInit(&shared->lock);
	shared->count = 0;
}

void
kluster_former_roles_init(void)
{
	kluster_share(sizeof(Names), NULL, begin);
}

static void
note(Names *names, const char *name)
{
	if (names->count < PLACES)
		namestrcpy(&names->names[names->count], name);
	names->count = Min(names->count, PLACES) + 1;
}

/* DROP ROLE IF EXISTS accepts any name. A role that it has dropped still has its row. */
static bool
has_existed(const char *name)
{
	Relation catalog = table_open(AuthIdRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	bool found;

	ScanKeyInit(&key, Anum_pg_authid_rolname, BTEqualStrategyNumber, F_NAMEEQ, CStringGetDatum(name));
	scan = systable_beginscan(catalog, AuthIdRolnameIndexId, true, SnapshotAny, 1, &key);
	found = HeapTupleIsValid(systable_getnext(scan));
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

void
kluster_note_former_roles(const Node *statement)
{
	ListCell *cell;

	if (IsA(statement, RenameStmt) && ((const RenameStmt *) statement)->renameType == OBJECT_ROLE)
		note(&own, ((const RenameStmt *) statement)->subname);
	if (!IsA(statement, DropRoleStmt))
		return;
	/* DROP ROLE refuses CURRENT_USER and the like, so each role has a name. */
	foreach(cell, ((const DropRoleStmt *) statement)->roles)
		if (has_existed(lfirst_node(RoleSpec, cell)->rolename))
			note(&own, lfirst_node(RoleSpec, cell)->rolename);
}

void
kluster_end_former_roles(bool committed)
{
	if (committed && own.count > 0)
	{
		SpinLockAcquire(&shared->lock);
		/* A name beyond the last place is only counted. */
		for (int i = 0; i < own.count; i++)
			note(shared, NameStr(own.names[i % PLACES]));
		SpinLockRelease(&shared->lock);
	}
	own.count = 0;
}

bool
kluster_has_former_roles(void)
{
	return shared->count > 0;
}

List *
kluster_take_former_roles(void)
{
	Names *taken = palloc(sizeof(Names));
	List *names = NIL;

	SpinLockAcquire(&shared->lock);
	*taken = *shared;
	shared->count = 0;
	SpinLockRelease(&shared->lock);
	for (int i = 0; taken->count <= PLACES && i < taken->count; i++)
		names = lappend(names, NameStr(taken->names[i]));
	return names;
}
