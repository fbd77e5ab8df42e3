/*
 * known_names.h: keeps the meaning that the names in a statement had when it ran.
 *
 * The log has the order of the commits. So another transaction can come first with an object that would give a name another
 * meaning: a table earlier in the search path, a function that fits better, a table that DROP IF EXISTS has not found.
 * The entry lists such objects as unseen, and they have other names while it is applied.
 *
 * The objects that a statement has used cannot go away, because it locks them (statements/ddl_dependencies.h).
 */
#ifndef KLUSTER_KNOWN_NAMES_H
#define KLUSTER_KNOWN_NAMES_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "parser/scanner.h"

typedef struct KlusterNames
{
	List *words;   /* of String: all in the statement that may be a name */
	List *schemas; /* the search path */
	List *known;   /* hashes of the objects with these names */
} KlusterNames;

/* Scans a statement a second time, without repeating the notices about long names. */
extern int kluster_next_token(core_YYSTYPE *value, YYLTYPE *position, core_yyscan_t scanner);

/* Before the statement runs. */
extern KlusterNames kluster_read_names(const char *source);

/* After it has run and locked what it uses. `defined`: ObjectAddresses of what it has created or changed. */
extern void kluster_complete_names(KlusterNames *names, const List *defined);

/* The search path without "$user", and without the schemas that are missing or closed to the role. */
extern char *kluster_path_text(const KlusterNames *names);

/* Adds the objects of other transactions since the last call to a note for the entry, which is NULL at first. */
extern char *kluster_unseen_objects(const KlusterNames *names, char *note);

/* Renames the objects of such a note, until kluster_show_unseen(). */
extern List *kluster_hide_unseen(const char *note);
extern void kluster_show_unseen(const List *hidden);

#endif
