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

#endif
