/*
 * ddl_overflow.h: decides which columns have an overflow (table/keys/overflow.h), and how long their stand-ins are.
 *
 * A column gets one when a key limits its length. Columns of earlier versions get theirs with REINDEX TABLE.
 *
 * Both sides of a shard's foreign key must store a value in the same way. So the shortest stand-ins count for all columns that such
 * keys connect. If this would need a rewrite or a scan of a large table that can otherwise stay as it is, the compute nodes take the
 * key over.
 */
#ifndef KLUSTER_DDL_OVERFLOW_H
#define KLUSTER_DDL_OVERFLOW_H

#include "postgres.h"

#include "table/table_shape.h"

/* Decides for the tables that the statement has changed so far. Call it before their shards are changed; it can be repeated. */
extern void kluster_review_overflows(void);

/* Must rows be stored again, because their values get other stand-ins? For a large table it is enough that they might. */
extern bool kluster_changes_stand_ins(const KlusterTableShape *before, const KlusterTableShape *after);

/*
 * Has a locked table limited columns that can get an overflow? `is_gentle`: only those count for which no rows are copied, and all
 * foreign keys stay on the shard.
 */
extern bool kluster_lacks_overflows(Oid relid, bool is_gentle);

/* Gives these columns their overflows, as a part of the running statement. */
extern void kluster_upgrade_overflows(Oid relid, bool is_gentle);

#endif
