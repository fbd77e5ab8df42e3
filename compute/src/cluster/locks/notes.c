/*
 * notes.c: locks that are not published yet (see notes.h).
 */
#include "postgres.h"

#include "storage/lwlock.h"
#include "storage/shmem.h"

#include "base/compat.h"
#include "base/shared_memory.h"
#include "cluster/locks/notes.h"

#define NAME "kluster lock notes"
#define MOST_NOTES 64
#define TEXT_ROOM 4096

typedef struct Note
{
	KlusterLocker locker; /* token 0: free */
	bool published;
	char locks[TEXT_ROOM];
} Note;

static Note *notes = NULL;
static LWLock *guard = NULL;

static void
begin(void)
{
	bool found;

	notes = ShmemInitStruct(NAME, sizeof(Note) * MOST_NOTES, &found);
	guard = &GetNamedLWLockTranche(NAME)->lock;
	if (!found)
		memset(notes, 0, sizeof(Note) * MOST_NOTES);
}

void
kluster_notes_init(void)
{
	kluster_share(sizeof(Note) * MOST_NOTES, NAME, begin);
}

static Note *
find(uint64 token)
{
	for (int i = 0; i < MOST_NOTES; i++)
		if (notes[i].locker.token == token)
			return &notes[i];
	return NULL;
}

bool
kluster_note_locker(const KlusterLocker *locker)
{
	Note *note;

	if (strlen(locker->locks) >= TEXT_ROOM)
		return false;
	LWLockAcquire(guard, LW_EXCLUSIVE);
	note = find(locker->token);
	if (note == NULL)
		note = find(0);
	if (note != NULL)
	{
		note->locker = *locker;
		strlcpy(note->locks, locker->locks, TEXT_ROOM);
	}
	LWLockRelease(guard);
	return note != NULL;
}

bool
kluster_remove_note(uint64 token)
{
	Note *note;
	bool published = false;

	LWLockAcquire(guard, LW_EXCLUSIVE);
	note = find(token);
	if (note != NULL)
	{
		published = note->published;
		note->locker.token = 0;
		note->published = false;
	}
	LWLockRelease(guard);
	return published;
}

void
kluster_publish_notes(void)
{
	Note *copy = palloc(sizeof(Note));

	for (int i = 0; i < MOST_NOTES; i++)
	{
		LWLockAcquire(guard, LW_EXCLUSIVE);
		notes[i].published = notes[i].locker.token != 0;
		*copy = notes[i];
		LWLockRelease(guard);
		copy->locker.locks = copy->locks;
		/* The session may have published newer locks itself. If it has ended, its row is removed like that of a dead one. */
		if (copy->published)
			kluster_add_locker(&copy->locker, false);
	}
}
