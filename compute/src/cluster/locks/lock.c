/*
 * lock.c: locks by name, and what they are in this PostgreSQL.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_database.h"
#include "catalog/pg_namespace.h"
#include "commands/dbcommands.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "base/assertion.h"
#include "cluster/locks/lock.h"

/* Classes of objects that PostgreSQL does not have. Unlike advisory locks, these are out of the reach of users. */
#define NAME_CLASS 0x6b6c7501
#define TOKEN_CLASS 0x6b6c7502

/* The row with this OID as it is without the changes of this transaction; NULL: none. */
static HeapTuple
committed_row(Oid catalog, Oid index, AttrNumber column, Oid oid)
{
	Relation relation = table_open(catalog, AccessShareLock);
	Snapshot current;
	SnapshotData earlier;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	/* A copy of the snapshot of the catalogs, which is moved to before the first command. */
	current = RegisterSnapshot(GetCatalogSnapshot(catalog));
	earlier = *current;
	earlier.curcid = FirstCommandId;
	ScanKeyInit(&key, column, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(oid));
	scan = systable_beginscan(relation, index, true, &earlier, 1, &key);
	row = heap_copytuple(systable_getnext(scan));
	systable_endscan(scan);
	UnregisterSnapshot(current);
	table_close(relation, AccessShareLock);
	return row;
}

KlusterLock *
kluster_relation_lock(Oid relid, LOCKMODE mode)
{
	HeapTuple row = relid < FirstNormalObjectId
						? NULL
						: committed_row(RelationRelationId, ClassOidIndexId, Anum_pg_class_oid, relid);
	Form_pg_class relation = row == NULL ? NULL : (Form_pg_class) GETSTRUCT(row);
	HeapTuple schema;
	KlusterLock *lock;

	if (relation == NULL || relation->relpersistence == RELPERSISTENCE_TEMP ||
		relation->relnamespace == PG_TOAST_NAMESPACE)
		return NULL;
	schema = committed_row(NamespaceRelationId, NamespaceOidIndexId, Anum_pg_namespace_oid,
						   relation->relnamespace);
	/* Each compute node has its own rows in the tables of the extension, unless they are on the shards. */
	if (schema == NULL || (relation->relkind != RELKIND_FOREIGN_TABLE &&
						   strcmp(NameStr(((Form_pg_namespace) GETSTRUCT(schema))->nspname), "kluster") == 0))
		return NULL;
	lock = palloc0(sizeof(KlusterLock));
	lock->mode = mode;
	lock->schema = NameStr(((Form_pg_namespace) GETSTRUCT(schema))->nspname);
	lock->name = NameStr(relation->relname);
	lock->key = relid;
	return lock;
}

KlusterLock *
kluster_name_lock(const char *name, LOCKMODE mode)
{
	KlusterLock *lock = palloc0(sizeof(KlusterLock));

	lock->mode = mode;
	lock->key = hash_bytes((const unsigned char *) name, (int) strlen(name));
	return lock;
}

LOCKTAG
kluster_name_tag(const KlusterLock *lock)
{
	LOCKTAG tag;

	SET_LOCKTAG_OBJECT(tag, InvalidOid, NAME_CLASS, lock->key, 0);
	return tag;
}

KlusterLock *
kluster_copy_lock(const KlusterLock *lock)
{
	KlusterLock *copy = palloc(sizeof(KlusterLock));

	*copy = *lock;
	if (lock->schema != NULL)
	{
		copy->schema = pstrdup(lock->schema);
		copy->name = pstrdup(lock->name);
	}
	return copy;
}

static bool
is_same_object(const KlusterLock *one, const KlusterLock *other)
{
	if (one->key != other->key || one->schema == NULL || other->schema == NULL)
		return one->key == other->key && one->schema == other->schema;
	return strcmp(one->name, other->name) == 0 && strcmp(one->schema, other->schema) == 0;
}

KlusterLock *
kluster_find_lock(List *locks, const KlusterLock *lock)
{
	ListCell *cell;

	foreach(cell, locks)
		if (((KlusterLock *) lfirst(cell))->mode == lock->mode && is_same_object(lfirst(cell), lock))
			return lfirst(cell);
	return NULL;
}

bool
kluster_is_covered(List *locks, const KlusterLock *lock)
{
	KlusterLock strongest = *lock;

	strongest.mode = AccessExclusiveLock;
	/* A subtransaction can take a lock for an outer one, which outlives the stronger lock. */
	return kluster_find_lock(locks, lock) != NULL ||
		   (!IsSubTransaction() && kluster_find_lock(locks, &strongest) != NULL);
}

static Oid
relation_of(const KlusterLock *lock)
{
	Oid schema = get_namespace_oid(lock->schema, true);

	return OidIsValid(schema) ? get_relname_relid(lock->name, schema) : InvalidOid;
}

static void
acquire_tag(const KlusterLock *lock, const LOCKTAG *tag, bool nowait)
{
	if (LockAcquire(tag, lock->mode, false, nowait) == LOCKACQUIRE_NOT_AVAIL)
		ereport(ERROR, (errcode(ERRCODE_LOCK_NOT_AVAILABLE),
						errmsg("could not obtain lock on relation \"%s\"", lock->name)));
	AcceptInvalidationMessages();
}

/* The name may belong to another relation after the wait. */
static void
acquire_relation(KlusterLock *lock, bool nowait)
{
	Oid relid;

	AcceptInvalidationMessages();
	while (OidIsValid(relid = relation_of(lock)))
	{
		LOCKTAG tag;

		CHECK_FOR_INTERRUPTS();
		SET_LOCKTAG_RELATION(tag, MyDatabaseId, relid);
		acquire_tag(lock, &tag, nowait);
		if (relation_of(lock) == relid)
		{
			lock->tag = tag;
			return;
		}
		(void) LockRelease(&tag, lock->mode, false);
	}
}

bool
kluster_locks_database(const KlusterLock *lock)
{
	return lock->schema != NULL && *lock->schema == '\0' && lock->key == DatabaseRelationId;
}

static void
acquire_database(KlusterLock *lock)
{
	Oid database = get_database_oid(lock->name, true);
	LOCKTAG tag;

	if (!OidIsValid(database))
		return;
	SET_LOCKTAG_OBJECT(tag, InvalidOid, DatabaseRelationId, database, 0);
	acquire_tag(lock, &tag, false);
	lock->tag = tag;
}

void
kluster_acquire(KlusterLock *lock, bool nowait)
{
	KLUSTER_ASSERT(!lock->is_taken);
	if (kluster_locks_database(lock))
		acquire_database(lock);
	else if (lock->schema != NULL)
		acquire_relation(lock, nowait);
	else
	{
		LOCKTAG tag = kluster_name_tag(lock);

		acquire_tag(lock, &tag, false);
		lock->tag = tag;
	}
	lock->is_taken = true;
}

bool
kluster_has_tag(const KlusterLock *lock)
{
	return lock->tag.locktag_lockmethodid != 0;
}

/* A line for each lock: "<mode> name <key>", or "<mode> table <key> <length>:<schema> <length>:<name>". */
char *
kluster_locks_text(List *locks)
{
	StringInfoData out;
	ListCell *cell;

	initStringInfo(&out);
	foreach(cell, locks)
	{
		const KlusterLock *lock = lfirst(cell);

		if (lock->schema == NULL)
			appendStringInfo(&out, "%d name %u\n", lock->mode, lock->key);
		else
			appendStringInfo(&out, "%d table %u %zu:%s %zu:%s\n", lock->mode, lock->key, strlen(lock->schema),
							 lock->schema, strlen(lock->name), lock->name);
	}
	return out.data;
}

static void
require_readable(bool condition)
{
	if (!condition)
		ereport(ERROR,
				(errcode(ERRCODE_DATA_CORRUPTED), errmsg("a row of kluster_lockers has unreadable locks")));
}

/* Also skips the character after the name. */
static char *
read_name(char **text)
{
	Size length = strtoul(*text, text, 10);
	char *name;

	require_readable(**text == ':' && strnlen(*text + 1, length + 1) > length);
	name = pnstrdup(*text + 1, length);
	*text += length + 2;
	return name;
}

List *
kluster_parse_locks(const char *text)
{
	char *rest = pstrdup(text);
	List *locks = NIL;

	while (*rest != '\0')
	{
		KlusterLock *lock = palloc0(sizeof(KlusterLock));

		lock->mode = (LOCKMODE) strtol(rest, &rest, 10);
		require_readable(lock->mode >= AccessShareLock && lock->mode <= AccessExclusiveLock);
		if (strncmp(rest, " name ", strlen(" name ")) == 0)
		{
			lock->key = (uint32) strtoul(rest + strlen(" name "), &rest, 10);
			require_readable(*rest++ == '\n');
		}
		else
		{
			require_readable(strncmp(rest, " table ", strlen(" table ")) == 0);
			lock->key = (uint32) strtoul(rest + strlen(" table "), &rest, 10);
			lock->schema = read_name(&rest);
			lock->name = read_name(&rest);
		}
		locks = lappend(locks, lock);
	}
	return locks;
}

List *
kluster_strong_locks(void)
{
	LockData *all = GetLockStatusData();
	List *found = NIL;

	for (int i = 0; i < all->nelements; i++)
	{
		const LockInstanceData *one = &all->locks[i];

		if (one->pid != MyProcPid || one->locktag.locktag_type != LOCKTAG_RELATION ||
			one->locktag.locktag_field1 != MyDatabaseId || one->locktag.locktag_field2 < FirstNormalObjectId)
			continue;
		for (LOCKMODE mode = AccessExclusiveLock; mode >= ShareUpdateExclusiveLock; mode--)
			if (one->holdMask & LOCKBIT_ON(mode))
			{
				KlusterHeld *held = palloc(sizeof(KlusterHeld));

				*held = (KlusterHeld){one->locktag.locktag_field2, mode};
				found = lappend(found, held);
			}
	}
	pfree(all->locks);
	pfree(all);
	return found;
}

LOCKTAG
kluster_token_tag(uint64 token)
{
	LOCKTAG tag;

	SET_LOCKTAG_OBJECT(tag, InvalidOid, TOKEN_CLASS, (uint32) token, (uint16) (token >> 32));
	return tag;
}

bool
kluster_token_is_held(uint64 token)
{
	LOCKTAG tag = kluster_token_tag(token);

	if (LockAcquire(&tag, ShareLock, true, true) == LOCKACQUIRE_NOT_AVAIL)
		return true;
	(void) LockRelease(&tag, ShareLock, true);
	return false;
}

List *
kluster_token_owners(void)
{
	LockData *all = GetLockStatusData();
	List *owners = NIL;

	for (int i = 0; i < all->nelements; i++)
	{
		const LockInstanceData *one = &all->locks[i];

		if (one->locktag.locktag_type == LOCKTAG_OBJECT && one->locktag.locktag_field2 == TOKEN_CLASS &&
			(one->holdMask & LOCKBIT_ON(ExclusiveLock)))
			owners = lappend_int(owners, one->pid);
	}
	return owners;
}
