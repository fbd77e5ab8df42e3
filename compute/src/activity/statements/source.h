/*
 * source.h: the text of one statement, as the client has written it. A message can have several.
 */
#ifndef KLUSTER_SOURCE_H
#define KLUSTER_SOURCE_H

#include "postgres.h"

#include "nodes/plannodes.h"

#include "activity/statements/form.h"

typedef struct KlusterSource
{
	const char *whole; /* the message */
	const char *start;
	int length;
} KlusterSource;

extern KlusterSource kluster_source_of(const PlannedStmt *planned, const char *source);

/* EXECUTE and FETCH tell nothing, so their text is replaced by that of their query. Returns how to read it. */
extern KlusterReading kluster_find_named_query(const Node *statement, KlusterSource *written);

/* This statement of the current message begins to run. */
extern void kluster_note_begun(const KlusterSource *written);

/* The statements of the current message that have not begun; the length is 0 if there is none. It raises no error. */
extern KlusterSource kluster_rest_of_message(void);

#endif
