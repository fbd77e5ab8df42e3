/*
 * precision.h: equality of a date or time column with a value that has more digits.
 *
 * To search an index, MySQL rounds the value to the type of the column, and then takes the equality for granted. So a value that the
 * column cannot have is replaced by one that needs no rounding and is never stored.
 */
#ifndef KLUSTER_PRECISION_H
#define KLUSTER_PRECISION_H

#include "postgres.h"

#include "nodes/pathnodes.h"

#include "read/deparse.h"
#include "types/type_map.h"

/* Can values of this form have fractions of a second? */
extern bool kluster_has_fraction(KlusterForm form);

/* The pattern (term.h) for one side of an equality. */
extern const char *kluster_equality_pattern(Relids own, Expr *side, Expr *other);

/* Does an expression compare a column with such a value? `own`: Relids. */
extern bool kluster_has_finer_value(Node *node, void *own);

/* For `other`, if there is such a pattern: has its column six digits on the shard? Then it must be left out, or infinity is not found. */
extern bool kluster_has_all_digits(const KlusterDeparse *deparse, Expr *expression);

#endif
