/*
 * ddl_shared.h: the position of this compute node in the definitions log, in shared memory.
 */
#ifndef KLUSTER_DDL_SHARED_H
#define KLUSTER_DDL_SHARED_H

#include "postgres.h"

#include "datatype/timestamp.h"

typedef struct KlusterDdlProgress
{
	uint64 applied; /* id of the last entry of the log that this node has */
	uint64 newest;	/* id of the last entry that was seen in the log */
	bool following; /* the log was read and applied completely */
	/* When `following` last became true. */
	TimestampTz following_since;
	uint32 local_changes; /* statements since the start that have changed only this node */
	uint64 loaded;		  /* the last entry of a snapshot that was applied since the start */
} KlusterDdlProgress;

extern KlusterDdlProgress kluster_ddl_progress(void);

/* Sets the stored position when the launcher starts. */
extern void kluster_ddl_set_applied(uint64 applied);

/*
 * Records that this node has all entries up to `id`, because its own schema change was the only missing
 * entry.
 */
extern void kluster_ddl_note_applied(uint64 id);

extern void kluster_ddl_note_loaded(uint64 id);
extern void kluster_ddl_note_local_change(void);
extern void kluster_ddl_note_newest(uint64 newest);

extern void kluster_ddl_note_following(void);

/* Records that restored entries are being applied. Clients must wait until all of them are applied. */
extern void kluster_ddl_note_restoring(void);

/* Waits until the entry is applied on this node; false after the timeout. Can be interrupted. */
extern bool kluster_ddl_await(uint64 id, int milliseconds);

/* Raises 40001 if the applier waits for a lock of this process, which therefore cannot wait for the applier. */
extern void kluster_require_free_applier(void);
extern void kluster_ddl_register_applier(void);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_ddl_shared_init(void);

#endif
