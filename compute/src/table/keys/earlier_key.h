/*
 * earlier_key.h: the shape of earlier indexes (index/index_column.h), which have no index columns.
 *
 * MySQL itself computes the expressions and conditions of such a unique index, and digests of some types (types/text_key.h).
 */
#ifndef KLUSTER_EARLIER_KEY_H
#define KLUSTER_EARLIER_KEY_H

#include "postgres.h"

#include "table/table_shape.h"

/* Raises an error for an index that a compute node of an earlier version would refuse. */
extern void kluster_check_earlier_index(Oid index);

/* Sets the parts, the sources and the condition of a unique key. Raises an error if the shard cannot compute them. */
extern void kluster_read_earlier_key(const KlusterTableShape *shape, KlusterKeyShape *key, Relation index);

/* Does an earlier unique index contain only a digest of this column at the shard? */
extern bool kluster_has_digest(Relation index, int position);

/* Does it contain any digest, also of an expression? */
extern bool kluster_has_digests(Relation index);

/*
 * The conditions on a table's columns as MySQL text; NULL if a shard cannot compute them. Set once when the module
 * is loaded.
 */
extern char *(*kluster_condition_text)(Oid relid, List *conditions);

/* The same for an expression in a unique index. */
extern char *(*kluster_key_expression_text)(Oid relid, Expr *expression);

/* The MySQL text for the expression of a unique index; raises an error if there is none. */
extern char *kluster_text_of_key(Relation index, Expr *expression);

#endif
