/*
 * lookups.h: a scan that runs again for each row of another node asks for the keys of many such rows in one request.
 *
 * The other node is some rows ahead (row_buffer.h). When the scan needs rows that it has not got, it computes the statements
 * that it would send for the next rows too, sends them together (request.h), and keeps the answers. These are only a
 * cache: PostgreSQL's own nodes join the rows, and without an answer the scan sends its statement as usual.
 */
#ifndef KLUSTER_LOOKUPS_H
#define KLUSTER_LOOKUPS_H

#include "postgres.h"

#include "executor/execdesc.h"
#include "executor/execPartition.h"

#include "read/joins/row_buffer.h"
#include "read/scan.h"

/* The columns of a row, in the form of kluster_fetch(). */
typedef struct KlusterRow
{
	char **values;
	unsigned long *lengths;
} KlusterRow;

/* A partition is asked only for the keys for which PostgreSQL chooses this child of an Append. */
typedef struct KlusterPruning
{
	PartitionPruneState *state;
	int child;
} KlusterPruning;

/* Where parameters of a scan come from. */
typedef struct KlusterKeySource
{
	KlusterRowBuffer *buffer;
	List *parameters; /* integers: the numbers of PARAM_EXEC */
	List *values;	  /* ExprStates, for a row of the buffer */
	List *prunings;

	/* If the values are columns of another scan with lookups, its answers tell more of them. NULL: they are not. */
	KlusterScan *origin;
	List *origin_fields; /* integers */
} KlusterKeySource;

/* Answers of a scan, in the order in which they were asked for. */
typedef struct KlusterAnswer
{
	List *rows; /* KlusterRow */
	bool is_used;
} KlusterAnswer;

/* Scans with lookups below the same Append. They share their memory, and those on different shards ask at the same time. */
typedef struct KlusterPartitions
{
	List *scans;
} KlusterPartitions;

/* For the current values, in place of the number of an answer. */
#define KLUSTER_NO_ANSWER (-1)
#define KLUSTER_NOT_ASKED (-2)

typedef struct KlusterLookups
{
	List *sources;		 /* several if partitions have the same subquery; none if its values never change */
	bool catches_errors; /* of values that are computed ahead */
	bool uses_first_row; /* of each statement, and no other */
	LimitState *limit;	 /* bounds the rows that are used of each statement; NULL: none does */
	bool
		has_portions; /* the answers are first portions (indexes/portions.h), which the scan checks as usual */
	const struct KlusterRanges *ranges; /* of such a scan, from its first run on */
	int neighbours;						/* scans of the query that have lookups, with this one */
	KlusterPartitions *partitions;		/* with this scan */
	bool may_ask_early;					/* together with another partition, before it runs itself */

	/* The rest belongs to lookups.c and lookup_batch.c. */
	MemoryContext memory;
	struct text_map_hash *numbers; /* of the answers, by their statements */
	List *answers;
	int current; /* the answer that the scan returns */
	int next_row;
	int size;	  /* of the next request */
	bool is_full; /* the last request had this size */
	int requests; /* since their use was judged ... */
	int asked;	  /* ... their keys ... */
	int used;	  /* ... and how many of these were used */
	int pause;	  /* statements that the scan sends itself before the next request */
	int overflows;
	bool has_many_rows; /* for some keys */
	bool is_by_statement;
} KlusterLookups;

/* lookup_plan.c: for a query whose nodes are ready. Decides which scans have lookups. `flags`: those of the executor. */
extern void kluster_start_lookups(QueryDesc *query, int flags);

/* May the caller of a query that is starting take only its first rows? */
extern bool kluster_may_stop_early(const QueryDesc *query);

/* lookups.c */
extern KlusterLookups *kluster_make_lookups(void);

/* Is there an answer for the current values? It is asked for if need be. */
extern bool kluster_find_answer(KlusterScan *scan);

/* The next row for the current values. KLUSTER_LATER: the scan must send its statement itself. */
extern KlusterFetch kluster_fetch_answer(KlusterScan *scan, char ***values, unsigned long **lengths);

/* next_statements.c: calls `take` with the statement for each coming row, until it returns false. */
extern void
kluster_next_statements(KlusterScan *scan, bool (*take)(const char *sql, void *argument), void *argument);

/* The same, beginning with the current row, for a scan that has not run for this row. */
extern void
kluster_pending_statements(KlusterScan *scan, bool (*take)(const char *sql, void *argument), void *argument);

#endif
