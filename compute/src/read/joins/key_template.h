/*
 * key_template.h: finds out that statements differ only in keys: the values of conditions `column = value` in their WHERE.
 */
#ifndef KLUSTER_KEY_TEMPLATE_H
#define KLUSTER_KEY_TEMPLATE_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "nodes/pg_list.h"

/* Only those of which equal values have the same text. */
typedef enum KlusterLiteralKind
{
	KLUSTER_NULL_LITERAL,
	KLUSTER_INTEGER_LITERAL,
	KLUSTER_TEXT_LITERAL,
	KLUSTER_BYTES_LITERAL
} KlusterLiteralKind;

typedef struct KlusterTemplateKey
{
	char *column; /* quoted, with the alias of its table */
	KlusterLiteralKind kind;
	int twin; /* an earlier key with the same value in all statements; -1: there is none */

	/* Offsets in the first statement. */
	int start;
	int end;
	int literal_start;
	int literal_end;
} KlusterTemplateKey;

typedef struct KlusterKeyTemplate
{
	const char *sql; /* the first statement */
	int count;
	KlusterTemplateKey *keys;
	bool has_other_conditions;
	char **literals; /* for each statement: its keys, separated by commas */
} KlusterKeyTemplate;

/* NULL if the statements differ in something else, or if there is only one. */
extern KlusterKeyTemplate *kluster_key_template(const List *statements);

/* The statement with another condition in the place of each key's. */
extern char *kluster_with_key_conditions(const KlusterKeyTemplate *template, char *const *conditions);

/* Appends what a shard has returned for the columns of the keys, in the form of `literals`. */
extern void kluster_append_key_literals(StringInfo out, const KlusterKeyTemplate *template, char **values,
										const unsigned long *lengths);

#endif
