/*
 * rewrite_key.h: finds rows of a table, and the same rows of its copy, by the primary key that the table has in MySQL.
 *
 * A key is a list of MySQL literals. Equal keys have equal literals.
 */
#ifndef KLUSTER_REWRITE_KEY_H
#define KLUSTER_REWRITE_KEY_H

#include "postgres.h"

#include "definitions/rewrite/rewrite_plan.h"

/* The column of a copy with the position of the source of each row, if kluster_has_origins(). */
#define KLUSTER_ORIGIN "kluster_former_0"

/* Rows: those with one of the keys, or else those of a range. */
typedef struct KlusterRows
{
	const List *keys;  /* as texts of kluster_key_row() */
	const List *after; /* NIL: from the beginning */
	const List *up_to; /* NIL: to the end */
} KlusterRows;

/* The column of the copy with this part of the key. */
extern char *kluster_key_in_copy(const KlusterRewrite *rewrite, int part);

/* The quoted columns of the key, with commas, as those of the alias `t` for the table or `c` for the copy. */
extern char *kluster_key_list(const KlusterRewrite *rewrite, bool in_copy);

/* The condition for the rows, with the same aliases. */
extern char *kluster_rows_condition(const KlusterRewrite *rewrite, const KlusterRows *rows, bool in_copy);

/* "`database`.`table` AS t", or the copy as `c`. */
extern char *kluster_aliased(const KlusterRewrite *rewrite, bool in_copy);

/* The key in a row of a result. */
extern List *kluster_stored_key(const KlusterRewrite *rewrite, char **values, unsigned long *lengths);

/* "(1, 'a')" */
extern char *kluster_key_row(const List *key);

/* The end of the range with the next `count` rows; NIL if there are fewer. */
extern List *kluster_key_ahead(const KlusterRewrite *rewrite, const List *after, int count);

/* Appends the expression that reads the value of a column of the table or of its copy. */
extern void
kluster_append_whole(StringInfo out, const KlusterRewrite *rewrite, AttrNumber number, bool in_copy);

#endif
