/* row_stamps.h: the hidden columns and the index of a table that give its rows PostgreSQL's locks (docs/internals/row-locks.md). */
#ifndef KLUSTER_ROW_STAMPS_H
#define KLUSTER_ROW_STAMPS_H

#include "postgres.h"

/* Tells a row from earlier ones with its primary key, and changes with each of its keys. 0: another program has inserted the row. */
#define KLUSTER_BIRTH "kluster_birth"
#define KLUSTER_BIRTH_TYPE "BIGINT NOT NULL DEFAULT 0 INVISIBLE"

/* The transaction that has written the row, as xmin. The default is FrozenTransactionId. */
#define KLUSTER_ROW_VERSION "kluster_version"
#define KLUSTER_ROW_VERSION_TYPE "INT UNSIGNED NOT NULL DEFAULT 2 INVISIBLE"

/* A unique, invisible index on the birth and the primary key. The lock of its entry protects the keys of a row. */
#define KLUSTER_KEY_LOCK "kluster_key_lock"

/* What a table has of them; in ascending order. */
typedef enum KlusterStamps
{
	KLUSTER_NO_STAMPS,
	KLUSTER_PLAIN_STAMPS, /* only the columns */
	KLUSTER_INDEXED_STAMPS
} KlusterStamps;

/* The table option with this number; tables of earlier versions lack it. Dumps do not show it. definitions/tables/ddl_stamps.h decides it. */
#define KLUSTER_STAMPS "stamps"

#endif
