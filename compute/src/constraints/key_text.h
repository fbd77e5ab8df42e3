/*
 * key_text.h: tables, columns and values in the statements that check keys.
 */
#ifndef KLUSTER_KEY_TEXT_H
#define KLUSTER_KEY_TEXT_H

#include "postgres.h"

#include "access/attnum.h"
#include "executor/tuptable.h"
#include "lib/stringinfo.h"

/* Some columns of a table. */
typedef struct KlusterKeySide
{
	char *label;   /* the table in PostgreSQL */
	char *table;   /* in MySQL, quoted */
	char *columns; /* "`a`,`b`" */
} KlusterKeySide;

extern KlusterKeySide kluster_key_side(Oid relid, const AttrNumber *columns, int count);

/*
 * Copies `count` values such as (1,'x') from a text in which each ends with a zero byte. Returns them sorted, and
 * without duplicates; `count` becomes their number.
 */
extern char **kluster_distinct_values(const StringInfoData *text, int *count);

/* Appends the condition that the columns have one of the values. */
extern void kluster_append_is_one_of(StringInfo sql, const KlusterKeySide *side, char **values, int count);

#endif
