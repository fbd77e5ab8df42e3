/*
 * key_space.h: places in the primary key that a table has in MySQL.
 *
 * A sample needs places between two rows, where no row has to be. So values are numbers or strings of symbols here, whatever their
 * types in PostgreSQL are.
 */
#ifndef KLUSTER_KEY_SPACE_H
#define KLUSTER_KEY_SPACE_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "nodes/pg_list.h"

#include "table/options.h"

typedef struct KlusterKeySpace
{
	uint32 shard;
	char *source; /* for FROM */
	char *names;  /* of the columns, with commas */
	char *names_descending;
	int count;
	struct KlusterKeyPart *parts;
} KlusterKeySpace;

/* Values for the first columns of the key, or for all. */
typedef struct KlusterKeyPlace KlusterKeyPlace;

/* NULL if the table has no primary key, or one with an unknown order. Tables from CREATE TABLE always have one. */
extern KlusterKeySpace *kluster_key_space(const KlusterTable *table);

/* The place of a row, from the fields of its key. */
extern KlusterKeyPlace *
kluster_place_of_row(const KlusterKeySpace *space, char **values, unsigned long *lengths);

/* Records the symbols of a row, from which kluster_random_place() chooses. */
extern void kluster_learn_symbols(KlusterKeySpace *space, const KlusterKeyPlace *row);

extern int kluster_compare_places(const KlusterKeyPlace *one, const KlusterKeyPlace *other);

/* Ascending places after the row `first` and not after the row `last`, which divide the range into at most `ways` parts. */
extern List *kluster_dividing_places(const KlusterKeySpace *space, const KlusterKeyPlace *first,
									 const KlusterKeyPlace *last, int ways);

extern KlusterKeyPlace *
kluster_random_place(const KlusterKeySpace *space, const KlusterKeyPlace *first, const KlusterKeyPlace *last);

/* Conditions for the rows at or after a place, for those before it, and for those from one row to another. */
extern char *kluster_rows_from(const KlusterKeySpace *space, const KlusterKeyPlace *place);
extern char *kluster_rows_before(const KlusterKeySpace *space, const KlusterKeyPlace *place);
extern char *
kluster_rows_between(const KlusterKeySpace *space, const KlusterKeyPlace *first, const KlusterKeyPlace *last);

#endif
