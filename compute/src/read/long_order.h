/*
 * long_order.h: the exact order of rows that a shard sorts by a column with an overflow (table/keys/overflow.h).
 *
 * The shard sorts by the stored column, so that it can use an index. This is the right order, except within a run: rows whose values
 * begin alike, and are longer than the beginning of a stand-in. Rows with such long values bring their sort keys in an additional
 * field, and each run is sorted again here. The largest floats form runs too, together with their sentinels
 * (types/special_value.h).
 *
 * A LIMIT or OFFSET can cut a run. So the rows of such a statement are read before the first one is used. If one of them has a long
 * value, the statement is repeated for more rows.
 */
#ifndef KLUSTER_LONG_ORDER_H
#define KLUSTER_LONG_ORDER_H

#include "postgres.h"

#include "read/deparse.h"
#include "remote/connection.h"

typedef struct KlusterLongOrder KlusterLongOrder;

/* Call it at the end of the select list. Appends the additional field, if the order needs it. */
extern void kluster_deparse_order_field(KlusterDeparse *deparse, const KlusterSelect *select);

/* NULL if the statement has no such field. Otherwise its rows must be read by the functions below. */
extern KlusterLongOrder *kluster_begin_long_order(const char *sql);

/* Call it when `sql` was sent. Returns a statement to send instead, for which it must be called again; NULL if the rows can be used. */
extern const char *kluster_widen_long_order(KlusterLongOrder *order, KlusterResult *result, const char *sql);

/* Like kluster_fetch(). */
extern bool kluster_fetch_in_order(KlusterLongOrder *order, KlusterResult *result, char ***values,
								   unsigned long **lengths);

/* Forgets the rows, and is ready for another statement. */
extern void kluster_reset_long_order(KlusterLongOrder *order);

#endif
