/*
 * holders.c: the list of holders (see holders.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "base/shared_memory.h"
#include "cluster/locks/holders.h"

#define NAME "kluster holders"

/* The background workers of PostgreSQL and of the extension that must always find a place: also the applier, which holders wait for. */
#define OTHER_WORKERS 9

static KlusterHolder *places = NULL;
static LWLock *guard = NULL;

static void
begin(void)
{
	bool found;

	places = ShmemInitStruct(NAME, sizeof(KlusterHolder) * KLUSTER_MOST_HOLDERS, &found);
	guard = &GetNamedLWLockTranche(NAME)->lock;
	if (!found)
		memset(places, 0, sizeof(KlusterHolder) * KLUSTER_MOST_HOLDERS);
}

void
kluster_holders_init(void)
{
	/* A value in the configuration has priority. */
	SetConfigOption("max_worker_processes",
					psprintf("%d", max_worker_processes + KLUSTER_MOST_HOLDERS + OTHER_WORKERS),
					PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
	kluster_share(sizeof(KlusterHolder) * KLUSTER_MOST_HOLDERS, NAME, begin);
}

static KlusterHolder *
place_of(uint64 token)
{
	for (int i = 0; i < KLUSTER_MOST_HOLDERS; i++)
		if (places[i].token == token)
			return &places[i];
	return NULL;
}

bool
kluster_order_holder(const KlusterLocker *locker)
{
	KlusterHolder holder = {.token = locker->token,
							.comp_id = locker->comp_id,
							.session = locker->pid,
							.ordered = GetCurrentTimestamp()};
	KlusterHolder *place;

	LWLockAcquire(guard, LW_EXCLUSIVE);
	place = place_of(0);
	if (place != NULL && place - places >= Max(max_worker_processes - OTHER_WORKERS, 1))
		place = NULL;
	if (place != NULL)
		*place = holder;
	LWLockRelease(guard);
	return place != NULL;
}

List *
kluster_holders(void)
{
	KlusterHolder *copies = palloc(sizeof(KlusterHolder) * KLUSTER_MOST_HOLDERS);
	List *holders = NIL;

	LWLockAcquire(guard, LW_SHARED);
	memcpy(copies, places, sizeof(KlusterHolder) * KLUSTER_MOST_HOLDERS);
	LWLockRelease(guard);
	for (int i = 0; i < KLUSTER_MOST_HOLDERS; i++)
		if (copies[i].token != 0)
			holders = lappend(holders, &copies[i]);
	return holders;
}

bool
kluster_find_holder(uint64 token, KlusterHolder *holder)
{
	const KlusterHolder *place;

	LWLockAcquire(guard, LW_SHARED);
	place = token == 0 ? NULL : place_of(token);
	if (place != NULL)
		*holder = *place;
	LWLockRelease(guard);
	return place != NULL;
}

bool
kluster_session_of_holder(int pid, uint32 *comp_id, int *session)
{
	bool found = false;

	LWLockAcquire(guard, LW_SHARED);
	for (int i = 0; i < KLUSTER_MOST_HOLDERS && !found; i++)
		if (places[i].token != 0 && places[i].pid == pid)
		{
			*comp_id = places[i].comp_id;
			*session = places[i].session;
			found = true;
		}
	LWLockRelease(guard);
	return found;
}

bool
kluster_store_holder(const KlusterHolder *holder)
{
	KlusterHolder *place;
	bool is_own;

	LWLockAcquire(guard, LW_EXCLUSIVE);
	place = place_of(holder->token);
	is_own = place != NULL && (place->pid == 0 || place->pid == holder->pid);
	if (is_own)
		*place = *holder;
	LWLockRelease(guard);
	return is_own;
}

void
kluster_remove_holder(uint64 token, int pid)
{
	KlusterHolder *place;

	LWLockAcquire(guard, LW_EXCLUSIVE);
	place = place_of(token);
	if (place != NULL && place->pid == pid)
		place->token = 0;
	LWLockRelease(guard);
}
