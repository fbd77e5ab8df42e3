/*
 * shard_files.h: the sizes of the files and indexes on the shards.
 *
 * Each table has a file of its own. Its size is always current, while the statistics of MySQL lag by seconds or by a day. MySQL lists
 * the files without a lock on any table, but only all at once. So a shard is asked once for a statement, outside of the transaction,
 * and once more if the statement needs indexes. The answers are dropped when the statement has changed something, or is some
 * seconds older.
 */
#ifndef KLUSTER_SHARD_FILES_H
#define KLUSTER_SHARD_FILES_H

#include "postgres.h"

#include "table/table_shape.h"

#define KLUSTER_NO_SIZE (-1)

/* In bytes; KLUSTER_NO_SIZE if the shard has no such file. */
extern int64 kluster_file_size(uint32 shard, const KlusterTableShape *place);

/* The pages of an index when InnoDB last counted them; KLUSTER_NO_SIZE if it has not. */
extern int64 kluster_index_pages(uint32 shard, const KlusterTableShape *place, const char *index);

/* In bytes; the files of all schemas of a database of PostgreSQL. */
extern int64 kluster_database_file_size(uint32 shard, const char *database);

/* The next question about this shard gets a new answer. */
extern void kluster_forget_files(uint32 shard);

#endif
