/*
 * special_terms.h: numbers that can be the sentinel of NaN or an infinity (types/special_value.h).
 *
 * A decimal term has its own sentinel, with more digits than its other values. An operation tests its columns for NaN first, and
 * then computes its whole tree without further tests. Terms that meet in a comparison or a choice get the same sentinel.
 */
#ifndef KLUSTER_SPECIAL_TERMS_H
#define KLUSTER_SPECIAL_TERMS_H

#include "postgres.h"

#include "read/deparse.h"
#include "read/expressions/term.h"
#include "types/value.h"

/* Completes an operation that gives NaN for NaN. `right`: NULL if there is one operand. False if MySQL has no room for it. */
extern bool kluster_pass_on_nan(KlusterTerm *term, const KlusterTerm *left, const KlusterTerm *right);

/* The same for a sum of rows. */
extern bool kluster_sum_with_nan(KlusterTerm *term, const KlusterTerm *argument);

/* Gives a term that can be NaN a sentinel above all its values. */
extern bool kluster_make_room_for_nan(KlusterTerm *term);

/* Can the shard compare these numbers? `is_order`: not only for equality. */
extern bool kluster_compares_special(const KlusterTerm *left, const KlusterTerm *right, bool is_order);

/* The digits of the sentinel in the results of any expression that ships; 0: it has none. */
extern int kluster_nan_digits_of(const KlusterScope *scope, Expr *expression);

/* Prepares the codec for a number that the shard computes. */
extern void kluster_expect_sentinels(KlusterCodec *codec, Expr *target);

/* Writes an expression, or a list of values, with NaN as the sentinel of so many digits; 0: as it is. */
extern void kluster_deparse_with_nan(KlusterDeparse *deparse, Expr *expression, int digits);

/* False, and writes nothing, if the comparison needs no regard to sentinels. */
extern bool kluster_deparse_special(KlusterDeparse *deparse, Expr *left, const char *symbol, Expr *right);

/* Can the shard sort some values of the expression wrongly? They are all at least as far from 0 as the sentinels. */
extern bool kluster_has_float_sentinels(Relids own, Expr *expression);

#endif
