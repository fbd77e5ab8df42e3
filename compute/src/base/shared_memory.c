/*
 * shared_memory.c: memory that the processes of a server share.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/shmem.h"

#include "base/shared_memory.h"

#define MOST_PLACES 64

typedef struct Place
{
	Size size;
	const char *tranche;
	void (*begin)(void);
	const char *name; /* of an array of slots */
	void **slots;	  /* NULL: it is no such array */
} Place;

static Place places[MOST_PLACES];
static int place_count = 0;
static shmem_request_hook_type previous_request = NULL;
static shmem_startup_hook_type previous_startup = NULL;

/* MaxBackends is not known yet when the module is loaded. */
static Size
size_of(const Place *place)
{
	return place->slots != NULL ? mul_size(place->size, MaxBackends) : place->size;
}

static void
begin_slots(const Place *place)
{
	bool found;

	*place->slots = ShmemInitStruct(place->name, size_of(place), &found);
	if (!found)
		memset(*place->slots, 0, size_of(place));
}

static void
request(void)
{
	if (previous_request)
		previous_request();
	for (int i = 0; i < place_count; i++)
	{
		RequestAddinShmemSpace(MAXALIGN(size_of(&places[i])));
		if (places[i].tranche != NULL)
			RequestNamedLWLockTranche(places[i].tranche, 1);
	}
}

static void
startup(void)
{
	if (previous_startup)
		previous_startup();
	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	for (int i = 0; i < place_count; i++)
		if (places[i].slots != NULL)
			begin_slots(&places[i]);
		else
			places[i].begin();
	LWLockRelease(AddinShmemInitLock);
}

void
kluster_share(Size size, const char *tranche, void (*begin)(void))
{
	if (place_count == MOST_PLACES)
		elog(ERROR, "there are more than %d places in shared memory", MOST_PLACES);
	if (place_count == 0)
	{
		previous_request = shmem_request_hook;
		shmem_request_hook = request;
		previous_startup = shmem_startup_hook;
		shmem_startup_hook = startup;
	}
	places[place_count++] = (Place){.size = size, .tranche = tranche, .begin = begin};
}

void
kluster_share_slots(const char *name, Size size, void **slots)
{
	kluster_share(size, NULL, NULL);
	places[place_count - 1].name = name;
	places[place_count - 1].slots = slots;
}

int
kluster_own_slot(void)
{
	return (int) (MyProc - ProcGlobal->allProcs);
}

int
kluster_pid_of_slot(int slot)
{
	return ProcGlobal->allProcs[slot].pid;
}
