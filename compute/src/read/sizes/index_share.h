/*
 * index_share.h: which part of the file of a table belongs to each of its indexes.
 *
 * InnoDB counts the pages of each index only now and then. Their proportions change slowly, so they divide the present size of the file.
 * If it has last counted while the table was almost empty, the widths of the columns take their place.
 */
#ifndef KLUSTER_INDEX_SHARE_H
#define KLUSTER_INDEX_SHARE_H

#include "postgres.h"

#include "table/table_shape.h"

/* In bytes, of a file with `file_size` bytes on this shard. `index`: InvalidOid for all indexes together. */
extern int64
kluster_index_share(Relation table, const KlusterTableShape *place, uint32 shard, int64 file_size, Oid index);

#endif
