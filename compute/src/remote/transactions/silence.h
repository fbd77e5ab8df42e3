/*
 * silence.h: servers that have just left a session of this compute node without an answer. Work that can do without them
 * leaves them out for some seconds, so that not every transaction waits for the same frozen server.
 */
#ifndef KLUSTER_SILENCE_H
#define KLUSTER_SILENCE_H

#include "postgres.h"

/* Instead of the id of a shard. */
#define KLUSTER_METADATA_SERVER 0

/* In ms; how long such work waits for each answer (`patience` of a connection). */
#define KLUSTER_PATIENCE_MILLISECONDS 2000

extern void kluster_silence_init(void);

/* A new topology ends the silence, because it may name another server. */
extern bool kluster_is_silent(uint32 server);
extern void kluster_note_silence(uint32 server);
extern void kluster_end_silence(uint32 server);

#endif
