/*
 * form.h: the form of a statement, which is its text without values and comments.
 *
 * PostgreSQL's query identifier depends on OIDs, which differ between compute nodes, and a statement that fails early has none.
 * So forms come from the text alone. Literals and parameters become $1, $2 and so on, and lists keep only their first element.
 */
#ifndef KLUSTER_FORM_H
#define KLUSTER_FORM_H

#include "postgres.h"

/* In bytes, with the final zero. A longer text is cut, but its hash covers all of it. */
#define KLUSTER_FORM_ROOM 4096

typedef struct KlusterForm
{
	uint64 hash;	 /* ignores white space and the case of words */
	bool has_secret; /* the statement may contain a password, so none of its values may be kept */
	int length;
	char text[KLUSTER_FORM_ROOM];
} KlusterForm;

typedef enum KlusterReading
{
	KLUSTER_READ_ALL,
	KLUSTER_READ_FIRST, /* only the first of several statements */
	KLUSTER_READ_FAULTY, /* after a syntax error. A wrong quote turns values into words, so it ends at the first string */
	KLUSTER_READ_CURSOR /* the query of a cursor, for the form of its FETCH */
} KlusterReading;

/* Accepts any text, and never fails. */
extern void kluster_read_form(KlusterForm *form, const char *text, int length, KlusterReading reading);

extern bool kluster_mentions_password(const char *text, int length);

#endif
