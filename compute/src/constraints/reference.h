/*
 * reference.h: a foreign key as it is seen from a changed table, and the queries for it.
 *
 * The queries are ordinary statements of PostgreSQL, so they find partitions and mirrored tables, and actions fire triggers.
 * As in PostgreSQL they run as the owner of their table, without row level security.
 */
#ifndef KLUSTER_REFERENCE_H
#define KLUSTER_REFERENCE_H

#include "postgres.h"

#include "catalog/pg_attribute.h"
#include "executor/spi.h"
#include "lib/stringinfo.h"

#include "table/foreign_key_entry.h"

/* For the rows that refer to one value, while others keep moving them. */
#define KLUSTER_MOST_SEARCHES 1000

typedef enum KlusterReferenceQuery
{
	KLUSTER_FIND_REFERENCED,
	KLUSTER_FIND_REFERENCING,
	KLUSTER_FIND_WRITTEN, /* a referencing row with the version of this transaction, which is the parameter after the values */
	KLUSTER_ALL_REFERENCING, /* its rows stay in SPI_tuptable */
	KLUSTER_ON_DELETE,
	KLUSTER_ON_UPDATE,
	KLUSTER_REFERENCE_QUERIES
} KlusterReferenceQuery;

typedef struct KlusterReference
{
	const KlusterForeignKeyEntry *key; /* refers to the whole table, also if a partition of it was changed */
	bool at_referenced;				   /* the changed table has the referenced rows */
	int array_at;		   /* the column for which its queries take an array (reference_values.h); -1: none */
	bool only_reads;	   /* its searches lock nothing */
	bool is_validating;	   /* so the referencing rows are not locked already */
	bool may_be_withdrawn; /* a new value, which is then not worth a wait for its referenced row */
	Oid changed;
	Oid constraint; /* the entry for the changed table ... */
	char *name;		/* ... and its name */
	int16 lengths[INDEX_MAX_KEYS];
	bool by_value[INDEX_MAX_KEYS];
	Oid types[2 * INDEX_MAX_KEYS];			/* of its columns, and the same again for replacements */
	char *texts[KLUSTER_REFERENCE_QUERIES]; /* NULL: not needed so far */
	SPIPlanPtr plans[KLUSTER_REFERENCE_QUERIES];
} KlusterReference;

/* The values of the key in a row of the changed table. */
typedef struct KlusterKeyRow
{
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS];
} KlusterKeyRow;

typedef struct KlusterKeyChange
{
	bool deletes;
	KlusterKeyRow key;		   /* that a referenced row had, or that a referencing row has now */
	KlusterKeyRow replacement; /* that a referenced row has now */
} KlusterKeyChange;

/* `constraint`: the entry that names the changed table. */
extern KlusterReference *kluster_reference(Oid constraint, bool at_referenced);

/* Can a shard compare the columns at both ends of a key?  */
extern bool kluster_shard_compares(Form_pg_attribute own, Form_pg_attribute referenced);

/* The same for all columns of a key. */
extern bool kluster_is_compared_by_shard(const KlusterForeignKeyEntry *key);

/*
 * Call it after referenced rows were changed, and before the rows that refer to them are searched. It waits for transactions that have
 * released or lost their locks on the referenced rows before their own rows can be read (commit_wait.h).
 */
extern void kluster_await_referencing(const KlusterReference *reference);

/* The same for one shard. Returns whether it has waited for all prepared branches there. */
extern bool kluster_await_referencing_on(const KlusterReference *reference, uint32 shard);

/* Waits for referenced rows whose commit can be seen on other shards already. */
extern void kluster_await_referenced(const KlusterReference *reference);

/* Do its checks wait for the commit now? */
extern bool kluster_is_deferred_key(const KlusterForeignKeyEntry *key);

/* Appends the values for datumRestore(). */
extern void kluster_pack_key_row(StringInfo out, const KlusterReference *reference, const KlusterKeyRow *row);

/* After a comparison with a referencing column: COLLATE, if needed. The referenced column decides which values are equal. */
extern void kluster_append_key_collation(StringInfo out, const KlusterForeignKeyEntry *key, int position,
										 bool between_columns);

/* All queries run between these two calls. Plans are valid until the second one. */
extern void kluster_begin_reference_queries(void);
extern void kluster_end_reference_queries(void);
extern void kluster_forget_reference_plans(KlusterReference *reference);

/* The table for FROM or UPDATE. Tables that inherit from it are not meant, but partitions are. */
extern char *kluster_reference_table(Oid relid);

/* Appends the WHERE clause for the rows that refer to the parameters. `nulls`: columns that must be NULL instead; may be NULL. */
extern void kluster_append_referencing(StringInfo out, const KlusterReference *reference, const bool *nulls);

/* The same for the referenced row. */
extern void kluster_append_referenced(StringInfo out, const KlusterReference *reference);

/*
 * Executes the query in `texts`, with the values and then the replacements as parameters. Returns whether it has found or
 * changed a row.
 */
extern bool kluster_run_reference_query(KlusterReference *reference, KlusterReferenceQuery query,
										const KlusterKeyChange *change);

#endif
