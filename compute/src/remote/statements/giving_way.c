/*
 * giving_way.c: lets those who wait for this session's tables have them first (see giving_way.h).
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/resowner.h"

#include "base/catalog_cache.h"
#include "base/compat.h"
#include "remote/statements/giving_way.h"

/* One of the times that this session has taken a lock. */
typedef struct Hold
{
	Oid relid;
	LOCKMODE mode;
	ResourceOwner owner;
} Hold;

/* Of Hold, while they are given up. */
static List *given_up = NIL;
static bool has_changed = false;

static void
note_change(Datum argument, Oid relid)
{
	ListCell *cell;

	foreach(cell, given_up)
		if (!OidIsValid(relid) || ((Hold *) lfirst(cell))->relid == relid)
			has_changed = true;
}

static List *
add_holds(List *holds, const LOCKTAG *tag, LOCKMODE mode)
{
	const LOCALLOCK *lock = kluster_local_lock(tag, mode);

	for (int i = 0; i < lock->numLockOwners; i++)
		for (int64 time = 0; time < lock->lockOwners[i].nLocks && lock->lockOwners[i].owner != NULL; time++)
		{
			Hold *hold = palloc(sizeof(Hold));

			*hold = (Hold){tag->locktag_field2, mode, lock->lockOwners[i].owner};
			holds = lappend(holds, hold);
		}
	return holds;
}

static List *
weak_holds(void)
{
	const LockData *all = GetLockStatusData();
	List *holds = NIL;

	for (const LockInstanceData *each = all->locks; each < all->locks + all->nelements; each++)
	{
		if (each->pid != MyProcPid || each->locktag.locktag_type != LOCKTAG_RELATION ||
			get_rel_relkind(each->locktag.locktag_field2) != RELKIND_FOREIGN_TABLE)
			continue;
		for (LOCKMODE mode = AccessShareLock; mode <= RowExclusiveLock; mode++)
			if ((each->holdMask & LOCKBIT_ON(mode)) != 0)
				holds = add_holds(holds, &each->locktag, mode);
	}
	return holds;
}

static void
for_each_hold(void (*change)(Oid relid, LOCKMODE mode))
{
	ListCell *cell;

	foreach(cell, given_up)
	{
		const Hold *hold = lfirst(cell);

		CurrentResourceOwner = hold->owner;
		change(hold->relid, hold->mode);
	}
}

bool
kluster_give_way(void)
{
	static bool is_registered = false;
	ResourceOwner caller = CurrentResourceOwner;

	if (!is_registered)
		kluster_watch_relations(note_change);
	is_registered = true;
	has_changed = false;
	given_up = weak_holds();
	PG_TRY();
	{
		for_each_hold(UnlockRelationOid);
		for_each_hold(LockRelationOid);
	}
	PG_FINALLY();
	{
		CurrentResourceOwner = caller;
		given_up = NIL;
	}
	PG_END_TRY();
	return !has_changed;
}
