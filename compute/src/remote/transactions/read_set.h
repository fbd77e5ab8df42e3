/*
 * read_set.h: the queries that a transaction has read from its snapshots, and the proof that their rows are still current.
 *
 * The proof runs a query twice in the remote transaction: on the snapshot, and with FOR SHARE, which reads the newest rows
 * and keeps them as they are. Both see the transaction's own changes, so they differ only by the commits of others.
 */
#ifndef KLUSTER_READ_SET_H
#define KLUSTER_READ_SET_H

#include "postgres.h"

#include "remote/connection.h"

typedef struct KlusterRead
{
	uint32 shard;
	const char *sql;
	Oid relid;		 /* InvalidOid: it joins tables */
	bool is_per_row; /* each row that matches gives one row of the result: no join, aggregate or limit */
} KlusterRead;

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
 * Locks the rows of the selected reads (NULL: all), and removes these from the set. `between` (may be NULL) is called when
 * the snapshots are not needed any more, before the first lock.
 */
extern KlusterProof
kluster_prove_reads(KlusterReadFilter filter, const void *argument, void (*between)(void));

/* A digest of rows that does not depend on their order. */
typedef struct KlusterRowSum
{
	uint64 count;
	uint64 sum;
} KlusterRowSum;

extern void kluster_add_to_sum(KlusterRowSum *rows, char **values, const unsigned long *lengths, int fields);

#endif
