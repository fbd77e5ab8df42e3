/*
 * stored_key.h: replaces the hash key of a partitioned table in the catalogs, which PostgreSQL never does.
 *
 * The bounds of hash partitions fit every key. The caller has locked the table exclusively, and looks after the rows.
 */
#ifndef KLUSTER_DISTRIBUTION_STORED_KEY_H
#define KLUSTER_DISTRIBUTION_STORED_KEY_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/pg_list.h"

typedef struct KlusterHashKey
{
	int count;
	AttrNumber columns[PARTITION_MAX_KEYS]; /* 0: the next of the expressions */
	Oid classes[PARTITION_MAX_KEYS];
	Oid collations[PARTITION_MAX_KEYS];
	List *expressions;
} KlusterHashKey;

extern KlusterHashKey *kluster_read_key(Oid relid);

/* The key that distribute_by gives for these columns (String). */
extern KlusterHashKey *kluster_key_of_columns(Oid relid, const List *columns);

/* Gives a part of the key the operator class and the collation that its column has now. */
extern void kluster_follow_column(Oid relid, KlusterHashKey *key, int part);

/* Nothing may ask for the key until the table has another one, or is no longer partitioned. */
extern void kluster_remove_key(Oid relid);
extern void kluster_store_key(Oid relid, const KlusterHashKey *key);

/* Call it at the end of each subtransaction. */
extern void kluster_end_stored_keys(SubTransactionId mine, SubTransactionId parent, bool committed);

#endif
