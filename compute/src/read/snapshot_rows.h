/*
 * snapshot_rows.h: locks rows of a snapshot, and makes sure that nobody has changed them since.
 *
 * A remote transaction keeps a snapshot only in MySQL's REPEATABLE READ. There, a statement that locks or changes rows works
 * on the newest ones, and also locks all other rows that it passes, and the gaps between them. But a search by the whole
 * primary key locks only its row. So the keys are read first, without locks. Then the rows are locked by their keys, and
 * compared with the snapshot.
 */
#ifndef KLUSTER_SNAPSHOT_ROWS_H
#define KLUSTER_SNAPSHOT_ROWS_H

#include "postgres.h"

#include "nodes/execnodes.h"

#include "remote/connection.h"

/* Rows of one table, as MySQL text. */
typedef struct KlusterRows
{
	Oid relid;
	uint32 shard;
	const char *table; /* with the alias */
	const char *alias;
	const char *condition;
} KlusterRows;

extern KlusterRows kluster_rows_of(Oid relid, const char *condition);

/* `text`: a statement from the name of its table on. Its order, limit and locks are ignored. */
extern KlusterRows kluster_rows_in(Oid relid, const char *text);

/* Has the table a primary key in MySQL? Otherwise its rows can only be locked by their condition. */
extern bool kluster_has_row_keys(Oid relid);

/* Its columns, as "`a`,`b`". */
extern char *kluster_key_names(Oid relid);

/* The attribute numbers of the columns in unique keys. */
extern Bitmapset *kluster_unique_columns(Oid relid);

/* Reads values of some columns in portions. */
typedef struct KlusterValueReader KlusterValueReader;

/* The next portion, as texts like (1,'x'); NIL at the end. It is valid until the next call. */
extern List *kluster_next_values(KlusterValueReader *reader);

/* The condition that the columns ("`a`,`b`") have one of the values. */
extern char *kluster_has_values(const char *columns, const List *values);

/* The keys of the rows that match in the snapshot. */
extern KlusterValueReader *kluster_read_keys(const KlusterRows *rows);

/* The condition for the next portion of keys; NULL at the end. It is valid until the next call. */
extern char *kluster_next_keys(KlusterValueReader *reader);

/* Makes MySQL search by the primary key, also in a small table. It belongs into a comment for hints. */
extern char *kluster_key_hint(const KlusterRows *rows);

typedef enum KlusterLocking
{
	KLUSTER_LOCK_FOR_CHANGE,
	KLUSTER_LOCK_ROW
} KlusterLocking;

/*
 * Locks the rows with `clause`, such as " FOR UPDATE". Raises PostgreSQL's error if they differ from the snapshot. Returns
 * false if there are none, or if SKIP LOCKED has left them out.
 */
extern bool kluster_lock_unchanged(const KlusterRows *rows, KlusterLocking locking, const char *clause);

/* The same for rows that are not given by their keys. */
extern bool kluster_lock_all_unchanged(const KlusterRows *rows, KlusterLocking locking, const char *clause);

extern void kluster_raise_concurrent_update(void);

/* The statements for foreign keys that must find rows which are newer than the snapshot. They form a stack. */
typedef struct KlusterNewestQuery
{
	const char *text;
	const struct KlusterNewestQuery *outer;
} KlusterNewestQuery;

extern const KlusterNewestQuery *kluster_newest_queries;
extern bool kluster_needs_newest_rows(const EState *estate);

#endif
