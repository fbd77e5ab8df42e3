/*
 * children.c: temporary children on other compute nodes (see children.h).
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "utils/lsyscache.h"

#include "cluster/locks/children.h"

/* No other lock on a name has it. */
#define QUESTION_MODE RowShareLock

KlusterLock *
kluster_children_lock(Oid relid)
{
	KlusterLock *lock = palloc(sizeof(KlusterLock));

	*lock = (KlusterLock){.mode = QUESTION_MODE, .key = relid};
	return lock;
}

static bool
has_temporary_child(Oid relid)
{
	ListCell *cell;

	foreach(cell, find_inheritance_children(relid, NoLock))
		if (get_rel_persistence(lfirst_oid(cell)) == RELPERSISTENCE_TEMP)
			return true;
	return false;
}

void
kluster_check_children(const KlusterLock *lock, const List *held)
{
	const ListCell *cell;

	if (lock->schema != NULL || lock->mode != QUESTION_MODE)
		return;
	foreach(cell, held)
	{
		const KlusterLock *table = lfirst(cell);

		if (table->schema != NULL && table->key == lock->key && kluster_has_tag(table) &&
			has_temporary_child(table->tag.locktag_field2))
			ereport(
				ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg(
					 "another compute node cannot alter table \"%s\", because it has a temporary child here",
					 table->name)));
	}
}
