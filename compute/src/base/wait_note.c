/*
 * wait_note.c: the notes of the processes about their waits, in shared memory (see wait_note.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "base/compat.h"
#include "base/responder_call.h"
#include "base/shared_memory.h"
#include "base/wait_note.h"

static KlusterWaitNote *notes = NULL;

/* NULL: the slot still has the note of an earlier process. */
static KlusterWaitNote *own = NULL;

void
kluster_wait_note_init(void)
{
	kluster_share_slots("kluster wait notes", sizeof(KlusterWaitNote), (void **) &notes);
}

static KlusterWaitNote *
own_note(void)
{
	if (own == NULL)
	{
		own = &notes[kluster_own_slot()];
		memset(own, 0, sizeof(KlusterWaitNote));
		pg_write_barrier();
		own->pid = MyProcPid;
	}
	return own;
}

void
kluster_note_wait(KlusterWaitKind kind, uint64 number, const char *text)
{
	KlusterWaitNote *note = own_note();

	if (note->kind != kind)
		note->since = GetCurrentTimestamp();
	note->number = number;
	strlcpy(note->text, text == NULL ? "" : text, KLUSTER_NOTE_ROOM);
	pg_write_barrier();
	note->kind = kind;
}

void
kluster_end_wait(void)
{
	if (own != NULL)
		own->kind = KLUSTER_NO_WAIT;
}

void
kluster_note_definitions_lock(bool is_held)
{
	own_note()->has_definitions_lock = is_held;
}

uint32
kluster_own_mark(void)
{
	return own_note()->mark = (uint32) MyStartTimestamp | 1;
}

bool
kluster_note_long_statement(uint32 shard, TimestampTz since)
{
	KlusterWaitNote *note = own_note();

	note->silent_shard = shard;
	note->silent_at = GetCurrentTimestamp();
	kluster_call_responder(false);
	return note->locked_at > since;
}

void
kluster_note_locked(int slot, TimestampTz locked_at)
{
	notes[slot].locked_at = locked_at;
	SetLatch(&ProcGlobal->allProcs[slot].procLatch);
}

KlusterWaitNote
kluster_note_in_slot(int slot)
{
	KlusterWaitNote note = notes[slot];
	int pid = kluster_pid_of_slot(slot);

	if (pid == 0 || note.pid != pid)
		return (KlusterWaitNote){.pid = pid};
	note.text[KLUSTER_NOTE_ROOM - 1] = '\0';
	return note;
}
