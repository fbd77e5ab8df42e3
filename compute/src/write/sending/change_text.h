/*
 * change_text.h: the parts of a change that this extension has written for a shard.
 *
 * They are rarely needed, so they are read from its text. Statements that wait
 * for the end of their query are kept only as text.
 */
#ifndef KLUSTER_CHANGE_TEXT_H
#define KLUSTER_CHANGE_TEXT_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterChangeText
{
	bool deletes;
	char *rows;	   /* the table and the condition, as they stand behind the FROM of a query */
	List *targets; /* of an UPDATE: its columns, possibly with the alias of the table, ... */
	List *values;  /* ... and the expression for each of them */
} KlusterChangeText;

/* NULL if the statement is neither an UPDATE nor a DELETE. */
extern KlusterChangeText *kluster_read_change(const char *sql);

/* The expression that is assigned to a column; NULL if there is none. `column`: its name in MySQL, without quotes. */
extern const char *kluster_assigned_value(const KlusterChangeText *change, const char *column);

/* For each row of an INSERT, its literals in the `columns` (quoted names), like "(1,'x')". NIL if it lacks one of them. */
extern List *kluster_inserted_values(const char *sql, const List *columns);

#endif
