/*
 * ddl_session.h: the settings of a session that decide what its definitions do.
 *
 * An entry of the log has them in a comment at its start, separated by semicolons:
 *
 *   name=value  A compute node that does not know the setting stops at the entry, until it is updated.
 *   name:value  Such a node ignores it. These settings matter for so few statements that they must not stop all others.
 *   usual       All other settings had their usual values. Earlier versions left out what the database had set.
 */
#ifndef KLUSTER_DDL_SESSION_H
#define KLUSTER_DDL_SESSION_H

#include "postgres.h"

/* Notes: the start of the transaction, which is the value of 'now'; and see replay/known_names.h. */
#define KLUSTER_CLOCK_NOTE "at"
#define KLUSTER_UNSEEN_NOTE "unseen"

/* The settings of this session, for an entry. */
extern char *kluster_session_settings(void);

/*
 * Applies the settings of an entry until the end of the transaction, and returns the rest of its text. The user must be a
 * superuser, who can find every text search configuration.
 */
extern const char *kluster_apply_settings(const char *source);

/* Adds a note to the settings of an entry. Earlier versions ignore it. */
extern char *kluster_with_note(const char *settings, const char *name, const char *value);

/* A note of the entry that is being applied; NULL: it has none with this name. */
extern const char *kluster_entry_note(const char *name);

/* For the text of any entry. */
extern bool kluster_has_note(const char *source, const char *name);

#endif
