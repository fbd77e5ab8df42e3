/*
 * advisory_store.c: claims of advisory locks on the metadata server (see advisory_store.h).
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"

#include "base/wakeup.h"
#include "cluster/advisory/advisory_store.h"
#include "cluster/lease/exchange.h"
#include "cluster/lease/lease.h"

/* All compute nodes must choose the same turn for a key, so this never changes. */
#define TURNS 251

/* In ms; after this time the messenger deletes the rows instead of the session. */
#define DELETE_MILLISECONDS 2000

/* MySQL reads all rows if the list of keys is very long. */
#define KEYS_AT_ONCE 200

char *
kluster_key_values(const char *database, const LOCKTAG *tag)
{
	return psprintf("%s, %u, %u, %u", kluster_name_literal(database), tag->locktag_field2,
					tag->locktag_field3, tag->locktag_field4);
}

static char *
is_of_key(const char *database, const LOCKTAG *tag)
{
	return psprintf(
		"cluster_id = @cluster AND db_name = %s AND class_id = %u AND object_id = %u AND key_form = %u",
		kluster_name_literal(database), tag->locktag_field2, tag->locktag_field3, tag->locktag_field4);
}

/* Sets @blocked, and @asked_at to NULL if the claim has no row. */
static char *
look_at(const KlusterClaim *claim)
{
	char *key = is_of_key(claim->database, &claim->lock.tag);

	return psprintf(
		"SELECT MAX(asked_at) INTO @asked_at FROM kluster_advisory_locks"
		" WHERE %s AND comp_id = @node AND token = " UINT64_FORMAT ";"
		" SELECT COUNT(*) > 0 INTO @blocked FROM kluster_advisory_locks o, (SELECT @node AS comp_id, %d AS is_exclusive,"
		" %d AS skips_queue, CAST(COALESCE(@asked_at, '9999-01-01') AS DATETIME(6)) AS asked_at) w"
		" WHERE %s AND " KLUSTER_BLOCKS "; ",
		key, claim->token, claim->lock.mode == ExclusiveLock, claim->skips_queue, key);
}

bool
kluster_store_claim(const KlusterClaim *claim)
{
	const LOCKTAG *tag = &claim->lock.tag;
	uint32 turn = KLUSTER_NOTIFY_TURN + 1 + (tag->locktag_field2 * 31 + tag->locktag_field3) % TURNS;

	return kluster_first_number(kluster_insist_on_exchange(psprintf(
			   "START TRANSACTION; " KLUSTER_TAKE_TURN KLUSTER_HOLD_LEASE "%s"
			   "INSERT INTO kluster_advisory_locks (cluster_id, " KLUSTER_LOCK_KEY
			   ", comp_id, token, pid, is_exclusive, skips_queue, is_granted)"
			   " SELECT @cluster, %s, @node, " UINT64_FORMAT ", %d, %d, %d, NOT @blocked FROM DUAL"
			   " WHERE @has_lease AND (%d OR NOT @blocked) ON DUPLICATE KEY UPDATE is_granted = is_granted OR NOT @blocked;"
			   " COMMIT; SELECT @has_lease AND NOT @blocked",
			   turn, look_at(claim), kluster_key_values(claim->database, tag), claim->token, MyProcPid,
			   claim->lock.mode == ExclusiveLock, claim->skips_queue, claim->waits))) == 1;
}

bool
kluster_is_claim_due(const KlusterClaim *claim)
{
	/* The row is gone if the lease has ended meanwhile. */
	return kluster_first_number(kluster_insist_on_exchange(
			   psprintf("%sSELECT NOT @blocked OR @asked_at IS NULL", look_at(claim)))) == 1;
}

static bool
delete_some(const char *database, List *locks, int first)
{
	StringInfoData sql;
	bool done;

	initStringInfo(&sql);
	appendStringInfo(&sql,
					 "DELETE FROM kluster_advisory_locks WHERE comp_id = @node AND pid = %d"
					 " AND token < " UINT64_FORMAT " AND (",
					 MyProcPid, kluster_new_token());
	for (int i = first; i < Min(list_length(locks), first + KEYS_AT_ONCE); i++)
	{
		const KlusterAdvisoryLock *lock = list_nth(locks, i);

		appendStringInfo(&sql, "%s%s AND is_exclusive = %d", i == first ? "" : " OR ",
						 is_of_key(database, &lock->tag), lock->mode == ExclusiveLock);
	}
	appendStringInfoChar(&sql, ')');
	done = kluster_try_exchange(sql.data, DELETE_MILLISECONDS);
	pfree(sql.data);
	return done;
}

bool
kluster_delete_claims(const char *database, List *locks)
{
	for (int i = 0; i < list_length(locks); i += KEYS_AT_ONCE)
		if (!delete_some(database, locks, i))
			return false;
	if (kluster_is_raised(KLUSTER_ON_CLAIMS, kluster_clock() - KLUSTER_TOPIC_LASTS))
		kluster_wake(KLUSTER_ON_PEERS | KLUSTER_ON_ANNOUNCEMENT);
	return true;
}
