/*
 * rewrite_orders.h: what a statement does for the job that runs the pipeline of its rewrite (src/features/moves/agent/rewrite/).
 *
 * Every order makes rows of a copy equal to what the table has now, or only reads. So any order can be repeated, and a late one of
 * a former agent does no harm. `part` is the position of a table, and `key` consists of the literals of rewrite_key.h.
 *
 *   order                               answer, after "ok"
 *   parts                               the number of tables
 *   part <part>                         shard, database, table, whether foreign keys change its rows; name and kind of each key column
 *   next <part> <count> <key>           the key after `count` more rows; none at the end
 *   copy <part> <n> <key> <key>         rows and bytes of the range. `n`: the length of the first key, which may be 0
 *   changed <part> <text>...            nothing. Notes keys from the binary log, each value in the text of its kind
 *   apply                               nothing. Copies the rows with the noted keys again
 *   compare <part> <n> <key> <key>      the keys of the range whose rows differ. They are suspects until they are copied again
 *   confirm <part>                      the suspects that still differ
 *
 * `copy` and `apply` answer "conflict" if a unique key refuses a row: the row in its way may have changed since. The orders `begin`,
 * `ready`, `last` and `give up` end a stage of the statement (rewrite_online.c).
 */
#ifndef KLUSTER_REWRITE_ORDERS_H
#define KLUSTER_REWRITE_ORDERS_H

#include "postgres.h"

#include "definitions/rewrite/rewrite_plan.h"

typedef struct KlusterOrders KlusterOrders;

extern KlusterOrders *kluster_begin_orders(const List *rewrites);

/* Executes an order, and returns the answer. */
extern List *kluster_obey(KlusterOrders *orders, const List *order);

/* The number of keys that `apply` would copy. */
extern int kluster_changed_count(const KlusterOrders *orders);

/* The last error of a shard about the rows of a copy, with its table; NULL if the last order had none. */
extern ErrorData *kluster_refused_rows(const KlusterOrders *orders, Oid *relid);

#endif
