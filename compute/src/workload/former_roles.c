/*
 * former_roles.c: keeps the names of former roles for the reporter.
 */
#include "postgres.h"

#include "nodes/parsenodes.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/builtins.h"

#include "base/shared_memory.h"
#include "workload/former_roles.h"

#define PLACES 64

typedef struct Names
{
	slock_t lock;
	int count; /* PLACES + 1: too many */
	NameData names[PLACES];
} Names;

static Names *shared = NULL;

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
note(const char *name)
{
	SpinLockAcquire(&shared->lock);
	if (shared->count < PLACES)
		namestrcpy(&shared->names[shared->count], name);
	shared->count = Min(shared->count, PLACES) + 1;
	SpinLockRelease(&shared->lock);
}

void
kluster_note_former_roles(const Node *statement)
{
	ListCell *cell;

	if (IsA(statement, RenameStmt) && ((const RenameStmt *) statement)->renameType == OBJECT_ROLE)
		note(((const RenameStmt *) statement)->subname);
	if (!IsA(statement, DropRoleStmt))
		return;
	/* DROP ROLE refuses CURRENT_USER and the like, so each role has a name. */
	foreach(cell, ((const DropRoleStmt *) statement)->roles)
		note(lfirst_node(RoleSpec, cell)->rolename);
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
