/*
 * silence.c: the list of silent servers, in shared memory.
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/timestamp.h"

#include "base/shared_memory.h"
#include "remote/transactions/silence.h"
#include "topology/topology.h"

/* In ms; after this time the server is asked again. */
#define SILENT_MILLISECONDS 10000

/* Servers can share a place. The one that loses it is only asked again earlier. */
#define PLACES 64

typedef struct Silence
{
	uint32 server;
	uint64 version; /* of the topology */
	TimestampTz until;
} Silence;

typedef struct Shared
{
	slock_t lock;
	Silence places[PLACES];
} Shared;

static Shared *shared = NULL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster silent servers", sizeof(Shared), &found);
	if (found)
		return;
	memset(shared, 0, sizeof(Shared));
	SpinLockInit(&shared->lock);
}

void
kluster_silence_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
}

bool
kluster_is_silent(uint32 server)
{
	Silence noted;

	SpinLockAcquire(&shared->lock);
	noted = shared->places[server % PLACES];
	SpinLockRelease(&shared->lock);
	return noted.server == server && noted.version == kluster_topology_version() &&
		   GetCurrentTimestamp() < noted.until;
}

static void
note(uint32 server, TimestampTz until)
{
	Silence silence = {server, kluster_topology_version(), until};

	SpinLockAcquire(&shared->lock);
	shared->places[server % PLACES] = silence;
	SpinLockRelease(&shared->lock);
}

void
kluster_note_silence(uint32 server)
{
	note(server, TimestampTzPlusMilliseconds(GetCurrentTimestamp(), SILENT_MILLISECONDS));
}

void
kluster_end_silence(uint32 server)
{
	if (kluster_is_silent(server))
		note(server, 0);
}
