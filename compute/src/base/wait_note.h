/*
 * wait_note.h: what a process tells about waits that neither PostgreSQL's lock manager nor a shard can show (activity/sessions/picture.h).
 */
#ifndef KLUSTER_WAIT_NOTE_H
#define KLUSTER_WAIT_NOTE_H

#include "postgres.h"

#include "datatype/timestamp.h"

/* Compute nodes of different versions exchange these numbers, so new ones go to the end. */
typedef enum KlusterWaitKind
{
	KLUSTER_NO_WAIT,
	KLUSTER_FOR_ANSWERS,	 /* of other compute nodes about locks. Text: the table, if there is one */
	KLUSTER_FOR_CLAIM,		 /* of an advisory lock on the metadata server */
	KLUSTER_FOR_DEFINITIONS, /* Text: the name of the lock on the metadata server */
	KLUSTER_FOR_APPLIER,	 /* Number: its pid */
	KLUSTER_FOR_PREPARED,	 /* Number: the shard. Text: the transaction */
	KLUSTER_FOR_SHARD_TABLE, /* DDL that asks for a metadata lock again and again. Number: the shard. Text: the statement */
	KLUSTER_FOR_JOB /* Number: its id. Text: the table */
} KlusterWaitKind;

#define KLUSTER_NOTE_ROOM 512

typedef struct KlusterWaitNote
{
	int pid;
	uint32 mark; /* tells the process from earlier ones with its pid; 0: it has never connected to a server */
	bool has_definitions_lock;

	KlusterWaitKind kind;
	TimestampTz since;
	uint64 number;
	char text[KLUSTER_NOTE_ROOM];

	/* A statement that has had no answer from a shard for long. */
	uint32 silent_shard;
	TimestampTz silent_at; /* when it last said so */
	TimestampTz
		locked_at; /* the begin of the last look at the shard, if that found it waiting for a lock; else 0 */
} KlusterWaitNote;

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_wait_note_init(void);

/* Can be repeated during a wait. `text` may be NULL. */
extern void kluster_note_wait(KlusterWaitKind kind, uint64 number, const char *text);

/* Also called at the end of each transaction, and after an error. Never fails. */
extern void kluster_end_wait(void);

extern void kluster_note_definitions_lock(bool is_held);

/* The mark of this process. */
extern uint32 kluster_own_mark(void);

/* Asks the responder to look at the shard. Returns whether it has found this process waiting for a lock there after `since`. */
extern bool kluster_note_long_statement(uint32 shard, TimestampTz since);

/* For the responder: sets `locked_at` of a slot (shared_memory.h), and wakes its process. */
extern void kluster_note_locked(int slot, TimestampTz locked_at);

/* A copy of the note of a slot. It is read without a lock, so a note that is just changing may have a mixed text. */
extern KlusterWaitNote kluster_note_in_slot(int slot);

#endif
