/*
 * sequence_session.h: what a session knows about the sequences of the cluster: the results of currval() and lastval(), and
 * values that only it may use.
 */
#ifndef KLUSTER_SEQUENCE_SESSION_H
#define KLUSTER_SEQUENCE_SESSION_H

#include "postgres.h"

#include "definitions/sequences/sequence_row.h"

/* NULL if the cluster does not share the sequence. The caller has locked the relation. */
extern const KlusterSequence *kluster_known_sequence(Oid relid);

/* The rest needs a result of that function. */
extern int64 kluster_next_in_session(const KlusterSequence *sequence);

/* After nextval(). `sequence`: NULL for one that is not shared. */
extern void kluster_note_next_value(const KlusterSequence *sequence, int64 value);

/* After setval(). */
extern void kluster_note_set_value(const KlusterSequence *sequence, int64 value, bool called);

/* The running statement reads the sequence as a table, so the local position must follow its calls. */
extern void kluster_note_shown(const KlusterSequence *sequence);

/* For DISCARD SEQUENCES. */
extern void kluster_discard_sequences(void);

/* After PostgreSQL's own nextval() has returned `value`: the session keeps the rest of its cache beyond the commit. */
extern void kluster_keep_local_cache(const KlusterSequence *sequence, int64 value);

typedef struct KlusterLocalDraws
{
	Oid table;
	List *positions;
} KlusterLocalDraws;

/* Around a utility statement, for lastval(). COPY and ALTER TABLE fill the identity columns of a temporary table without any call. */
extern KlusterLocalDraws kluster_watch_local_draws(Node *statement);
extern void kluster_note_local_draws(const KlusterLocalDraws *before);

#endif
