/*
 * dumped_table.h: a dump has a distributed table as one ordinary table.
 *
 * Plain PostgreSQL could not restore its global keys (global_key.h) otherwise. A comment before the type of each distribution column lets
 * a cluster distribute the table again. A table of which this would lose something is dumped with its partitions.
 */
#ifndef KLUSTER_DUMPED_TABLE_H
#define KLUSTER_DUMPED_TABLE_H

#include "postgres.h"

/* With the position of the column in the key, from 1, and the number of partitions. */
#define KLUSTER_DUMPED_KEY "/* kluster: distribute_by %d, partitions %d */ "

/* Is this a session of pg_dump that sees the relation as an ordinary table? */
extern bool kluster_is_dumped_whole(Oid relid);

/* The function that adds the comment; InvalidOid before the extension is updated. */
extern Oid kluster_dumped_type_function(void);

#endif
