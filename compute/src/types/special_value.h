/*
 * special_value.h: NaN and the infinities, which MySQL does not have.
 *
 * Each is stored as a sentinel: a value of the MySQL column that no other value is stored as. So keys, groups and copies need no rule
 * for them.
 *
 *   dates, timestamps   the first and the last microsecond of datetime(6)
 *   numeric(p,s)        NaN has more digits before the point than the type allows
 *   floats              three numbers next to the ends of double precision, which are refused as values
 *
 * The first two need a column with room for them (table/layout/column_layout.h), and are in PostgreSQL's order. The last are not,
 * among the few numbers beyond them.
 *
 * Sentinels are stored, so they never change. src/base/changes/rows/sentinels.ts knows them too.
 */
#ifndef KLUSTER_SPECIAL_VALUE_H
#define KLUSTER_SPECIAL_VALUE_H

#include "postgres.h"

#include "types/type_map.h"

#define KLUSTER_INFINITE_FUTURE "9999-12-31 23:59:59.999999"
#define KLUSTER_INFINITE_PAST "0000-01-01 00:00:00.000000"

/* Neighbours, 1000 and 999 steps below the largest double. No shorter spelling of that number gives them. */
#define KLUSTER_INFINITE_FLOAT 1.7976931348621161e308
#define KLUSTER_NAN_FLOAT 1.7976931348621163e308

/* Leaves room for the sum of a usual column below its NaN, which then needs no test for each row. */
#define KLUSTER_NAN_DIGITS 27

/* The MySQL type with room for the sentinels; NULL if the usual type has it, or none has. */
extern char *kluster_type_with_room(const KlusterType *type);

/* The digits before the point of the sentinel in a column of this type; 0 if it is no decimal with room for one. */
extern int kluster_nan_digits(const KlusterType *type);

/* The sentinel with so many digits. It begins with 9. */
extern char *kluster_nan_text(int digits);

/* Is it that number, with any scale? */
extern bool kluster_is_nan_text(const char *text, int digits);

/* A number that begins with `first`, and has so many digits. */
extern char *kluster_round_number(char first, int digits);

/* The sentinel of a float, or the number itself. */
extern double kluster_stored_float(double value);

/* The opposite. */
extern double kluster_float_stored_as(double stored);

/* MySQL text that has the stored floats in PostgreSQL's order. */
extern char *kluster_float_rank(const char *stored);

#endif
