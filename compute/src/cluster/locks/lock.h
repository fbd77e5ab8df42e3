/*
 * lock.h: a lock in a form that every compute node understands. Tables have other OIDs on each node, so it has names.
 */
#ifndef KLUSTER_LOCK_H
#define KLUSTER_LOCK_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "storage/lock.h"

typedef struct KlusterLock
{
	LOCKMODE mode;
	char *schema; /* of a relation; NULL: the lock is on a name */
	char *name;
	/* The hash of such a name. For a relation its OID on the node of the session, because its name can pass to another one. */
	uint32 key;
	bool is_taken; /* by this process; a relation that does not exist has no tag */
	LOCKTAG tag;
} KlusterLock;

/*
 * A lock on a relation, under the name that other transactions see. NULL if they see none: it is new or temporary, or belongs to
 * PostgreSQL or to the extension.
 */
extern KlusterLock *kluster_relation_lock(Oid relid, LOCKMODE mode);

/* A lock on a name, for what has no OID yet or no lock in PostgreSQL. */
extern KlusterLock *kluster_name_lock(const char *name, LOCKMODE mode);

/*
 * Modes for a name that statements without DDL use. These do not catch up with the DDL log. So a compute node keeps the lock of a
 * change until it has applied the change.
 */
#define KLUSTER_USES_NAME RowExclusiveLock
#define KLUSTER_CHANGES_NAME ShareRowExclusiveLock

/* Is `name` a database (demands.h)? */
extern bool kluster_locks_database(const KlusterLock *lock);

extern LOCKTAG kluster_name_tag(const KlusterLock *lock);

extern KlusterLock *kluster_copy_lock(const KlusterLock *lock);

/* The element of `locks` with the same object and mode; NULL: none. */
extern KlusterLock *kluster_find_lock(List *locks, const KlusterLock *lock);

/* Does an element of `locks` keep out everything that `lock` would, and for as long? */
extern bool kluster_is_covered(List *locks, const KlusterLock *lock);

/* Takes the lock in this PostgreSQL, for the transaction. With `nowait`, a conflict raises 55P03. */
extern void kluster_acquire(KlusterLock *lock, bool nowait);

/* Is there a lock for `tag`? */
extern bool kluster_has_tag(const KlusterLock *lock);

extern char *kluster_locks_text(List *locks);
extern List *kluster_parse_locks(const char *text);

/* A lock of this process that conflicts with reading, writing or other DDL. */
typedef struct KlusterHeld
{
	Oid relid;
	LOCKMODE mode;
} KlusterHeld;

/* All of them on relations of users. */
extern List *kluster_strong_locks(void);

/* A session shows that its transaction has locks of the cluster by a local lock for the token. */
extern LOCKTAG kluster_token_tag(uint64 token);

/* Does a session of this compute node hold this lock? */
extern bool kluster_token_is_held(uint64 token);

/* The processes that hold such a lock for any token. */
extern List *kluster_token_owners(void);

#endif
