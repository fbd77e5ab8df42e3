/*
 * hidden_tables.c: tables in which a shard has committed the rows of a transaction that is still running.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/resowner.h"

#include "cluster/locks/hidden_tables.h"
#include "cluster/locks/table_locks.h"

/* The two modes conflict with each other, but not with themselves. */
#define HIDING ShareLock
#define ASKING RowExclusiveLock

static KlusterLock *
sign(void)
{
	return kluster_name_lock("hidden tables", HIDING);
}

void
kluster_hide_locked_tables(void)
{
	ResourceOwner caller = CurrentResourceOwner;

	/* After an error, the abort sets the owner. */
	CurrentResourceOwner = TopTransactionResourceOwner;
	(void) kluster_take_locks(list_make1(sign()), false);
	CurrentResourceOwner = caller;
}

static List *
locked_by_hiders(const LOCKTAG *tag)
{
	const LockData *all = GetLockStatusData();
	List *hiders = NIL;
	List *tables = NIL;

	for (int i = 0; i < all->nelements; i++)
		if (memcmp(&all->locks[i].locktag, tag, sizeof(*tag)) == 0 &&
			(all->locks[i].holdMask & LOCKBIT_ON(HIDING)) != 0 && all->locks[i].pid != MyProcPid)
			hiders = lappend_int(hiders, all->locks[i].pid);
	for (int i = 0; i < all->nelements; i++)
	{
		const LockInstanceData *lock = &all->locks[i];

		if (lock->locktag.locktag_type == LOCKTAG_RELATION && lock->locktag.locktag_field1 == MyDatabaseId &&
			(lock->holdMask & LOCKBIT_ON(AccessExclusiveLock)) != 0 && list_member_int(hiders, lock->pid))
			tables = lappend_oid(tables, lock->locktag.locktag_field2);
	}
	return tables;
}

List *
kluster_hidden_tables(void)
{
	LOCKTAG tag = kluster_name_tag(sign());

	if (LockAcquire(&tag, ASKING, false, true) == LOCKACQUIRE_NOT_AVAIL)
		return locked_by_hiders(&tag);
	(void) LockRelease(&tag, ASKING, false);
	return NIL;
}
