/*
 * virtual_key.h: sort keys that the shard computes itself, as virtual columns (table/keys/key_formula.h).
 *
 * They have the contents of stored ones, so searches do not tell them apart. Nobody writes them.
 *
 * MySQL cannot rename a column that a virtual one reads. Such a key is then lost: the shard drops it, and it is not current until
 * REINDEX replaces it. The native index on the same columns serves all but the order meanwhile.
 */
#ifndef KLUSTER_VIRTUAL_KEY_H
#define KLUSTER_VIRTUAL_KEY_H

#include "postgres.h"

#include "index/index_column.h"

/* The whole version of such a column. */
#define KLUSTER_VIRTUAL_VERSION "virtual"

/* Also true for a lost one. */
extern bool kluster_is_virtual_key(const KlusterIndexColumn *column);

/* Of a list of index columns, those that compute nodes write. */
extern List *kluster_without_virtual(const List *columns);

/* Those that the shard computes. */
extern List *kluster_virtual_keys(const List *columns);

/* For a column that was renamed. Changes only the catalogs of this compute node, and returns whether a key has read the column. */
extern bool kluster_lose_virtual_keys(Oid relid, AttrNumber number);

#endif
