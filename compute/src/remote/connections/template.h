/*
 * template.h: takes the literals out of a statement, so that a shard can keep the rest prepared (prepared.h).
 *
 * MySQL derives the type of a parameter from its place, and that of a literal from its spelling. So a literal is taken only where
 * both give the same result: where it is stored in a column, added to a column that gets the sum, or compared with a column.
 */
#ifndef KLUSTER_TEMPLATE_H
#define KLUSTER_TEMPLATE_H

#include "remote/connection.h"

/* In bytes; a longer statement has many rows or long values, and is rarely sent again in the same form. */
#define KLUSTER_TEMPLATE_BYTES 4096

#define KLUSTER_TEMPLATE_VALUES 200

typedef struct KlusterTemplate
{
	char sql[KLUSTER_TEMPLATE_BYTES + 1]; /* with a `?` for each value */
	int length;
	int count;
	MYSQL_BIND values[KLUSTER_TEMPLATE_VALUES];

	/* What the values point to. */
	union
	{
		int64 integer;
		MYSQL_TIME moment;
		unsigned long length;
	} parts[KLUSTER_TEMPLATE_VALUES];
	char bytes[KLUSTER_TEMPLATE_BYTES];
	int used_bytes;
} KlusterTemplate;

/* Returns false unless the text is one short SELECT, INSERT, UPDATE or DELETE whose subqueries only take locks. It never fails. */
extern bool kluster_make_template(KlusterTemplate *template, const char *text);

#endif
