/*
 * read_set.h: the queries that a transaction has read from its snapshots, and the proof that their rows are still current.
 *
 * The proof runs a query twice in the remote transaction: on the snapshot, and with FOR SHARE, which reads the newest rows
 * and keeps them as they are. Both see the transaction's own changes, so they differ only by the commits of others.
 *
 * Before the commit, or beside an open writer, these locks would make somebody wait. So the rows of the read are listed then, and the
 * list is compared with the committed rows (commit_turn.h).
 */
#ifndef KLUSTER_READ_SET_H
#define KLUSTER_READ_SET_H

#include "postgres.h"

#include "remote/connection.h"

typedef struct KlusterRead
{
	uint32 shard;
	const char *sql;
	Oid relid;			/* InvalidOid: it joins tables */
	bool is_per_row;	/* each row that matches gives one row of the result: no join, aggregate or limit */
	const List *joined; /* the tables of a join */
} KlusterRead;

/* The rows of other transactions that a read may have seen in one table. */
typedef struct KlusterRowList
{
	Oid relid;
	uint32 shard;
	char *alias;
	char *sql; /* finds them */
	int count;
	uint64 versions[FLEXIBLE_ARRAY_MEMBER]; /* sorted digests of their keys and stamps */
} KlusterRowList;

/* Those of read/locking/row_list.h. Set when the module is loaded. */
extern KlusterRowList *(*kluster_row_lister)(const KlusterRead *read, Oid relid);
extern bool (*kluster_row_list_checker)(const KlusterRowList *list);

/* Selects reads for a proof. */
typedef bool (*KlusterReadFilter)(const KlusterRead *read, const void *argument);

/* Adds a copy, until the end of the transaction. Returns false if the set has become large. */
extern bool kluster_add_read(const KlusterRead *read);
extern void kluster_forget_reads(void);

typedef enum KlusterProof
{
	KLUSTER_PROVED,
	KLUSTER_OUTDATED, /* others have changed rows */
	KLUSTER_GIVES_WAY /* another transaction is changing rows, and one waits for this transaction */
} KlusterProof;

/*
 * Locks the rows of all reads, and empties the set. `between` (may be NULL) is called when the snapshots are not needed any more, before the
 * first lock.
 */
extern KlusterProof kluster_prove_reads(void (*between)(void));

/* Before a change that would spoil the proof of the selected reads: lists their rows. It proves those that have too many. */
extern KlusterProof kluster_preserve_reads(KlusterReadFilter filter, const void *argument);

/* For the commit: proves all reads, and takes the turns. It waits for other writers only if a read has too many rows for a list. */
extern KlusterProof kluster_prove_for_commit(void);

/*
 * Like kluster_prove_reads(), but waits only as the commit does. A read that meets an open writer is compared by its lists, and stays
 * in the set. Of the reads with lists, only so many of the `newest` count; the commit proves the others.
 */
extern KlusterProof kluster_prove_beside_writers(int newest);

/* Are the listed rows of the table still the committed ones? InvalidOid: of all tables. Only so many of the `newest` reads count. */
extern bool kluster_are_lists_current(Oid relid, int newest);

/* A digest of rows that does not depend on their order. */
typedef struct KlusterRowSum
{
	uint64 count;
	uint64 sum;
} KlusterRowSum;

extern void kluster_add_to_sum(KlusterRowSum *rows, char **values, const unsigned long *lengths, int fields);

#endif
