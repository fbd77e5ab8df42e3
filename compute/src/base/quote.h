/*
 * quote.h: the only place where values and names are converted to MySQL text.
 *
 * Sessions run with NO_BACKSLASH_ESCAPES and utf8mb4, so a backslash is an ordinary character.
 */
#ifndef KLUSTER_QUOTE_H
#define KLUSTER_QUOTE_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "nodes/pg_list.h"

/* Appends `name` as a MySQL identifier. */
extern void kluster_append_identifier(StringInfo out, const char *name);

/* The same as a new string. */
extern char *kluster_identifier(const char *name);

/* Appends text as a string literal. */
extern void kluster_append_literal(StringInfo out, const char *text, Size length);

/* Appends bytes as a binary literal. */
extern void kluster_append_bytes(StringInfo out, const char *bytes, Size length);

/* First byte of UTF-8 characters outside of the first plane, which MySQL does not allow in names and definitions. */
#define BEYOND_FIRST_PLANE 0xF0

/*
 * An expression for a default or an index. MySQL stores these as text with backslash escapes, and reads this text again with
 * NO_BACKSLASH_ESCAPES. A literal would get another value, or end too early. So such literals are written as bytes.
 */
extern char *kluster_for_definition(const char *expression);

/* The end of the literal or name that begins at `start`, behind its closing quote; the end of the text if there is none. */
extern const char *kluster_skip_quoted(const char *start);

/* Finds `wanted` in a statement for a shard, outside of quotes and brackets. Returns the end of the text if it is not there. */
extern const char *kluster_find_outside(const char *text, const char *wanted);

/* For list_sort() of a list of C strings. */
extern int kluster_compare_texts(const ListCell *one, const ListCell *other);

#endif
