/*
 * type_map.h: the MySQL type for each PostgreSQL type.
 *
 * This is the only place with this mapping. CREATE TABLE uses it for columns, reading and writing use it for
 * values, and the planner uses it to decide what a shard can compare. Every accepted value is read back
 * unchanged.
 */
#ifndef KLUSTER_TYPE_MAP_H
#define KLUSTER_TYPE_MAP_H

#include "postgres.h"

#include "lib/stringinfo.h"

/* How values are sent, and which operations a shard supports for them. */
typedef enum KlusterForm
{
	KLUSTER_BOOLEAN,	 /* tinyint, 0 or 1 */
	KLUSTER_INTEGER,	 /* smallint, int, bigint; oid as int unsigned */
	KLUSTER_FLOAT,		 /* double, also for real: MySQL prints its float with 6 digits */
	KLUSTER_DECIMAL,	 /* decimal(p,s) */
	KLUSTER_MONEY,		 /* bigint: the number of the smallest units, such as cents */
	KLUSTER_TEXT,		 /* varchar(n), longtext; binary collation */
	KLUSTER_LABEL,		 /* an enum, as its label: equality is meaningful, order is not */
	KLUSTER_PADDED,		 /* char(n), without its trailing blanks */
	KLUSTER_BYTES,		 /* varbinary, longblob */
	KLUSTER_UUID,		 /* binary(16) */
	KLUSTER_DATE,		 /* date */
	KLUSTER_TIME,		 /* time(6) */
	KLUSTER_TIMESTAMP,	 /* datetime(6) */
	KLUSTER_TIMESTAMPTZ, /* datetime(6) in UTC */
	KLUSTER_ARRAY,		 /* json */
	KLUSTER_OPAQUE		 /* a text form in a longtext: kept, never compared on a shard */
} KlusterForm;

typedef struct KlusterType
{
	Oid type; /* the base type of a domain */
	int32 typmod;
	KlusterForm form;
} KlusterType;

/* Limits of MySQL's decimal. */
#define KLUSTER_DECIMAL_PRECISION 65
#define KLUSTER_DECIMAL_SCALE 30

/* Of numeric(p,s). */
extern int kluster_precision_of(int32 typmod);
extern int kluster_scale_of(int32 typmod);

/* The type of the elements if the type is stored as an array; otherwise InvalidOid. */
extern Oid kluster_array_element(Oid type);

/* Finds the mapping of a type; false if the type is not supported. */
extern bool kluster_type_of(Oid type, int32 typmod, KlusterType *mapped);

/* The same, but raises an error that names the type and the column. */
extern void kluster_require_type(Oid type, int32 typmod, const char *column, KlusterType *mapped);

/*
 * Appends the MySQL type of a column, such as "varchar(20)". The table has the charset utf8mb4 with collation
 * utf8mb4_0900_bin.
 *
 * `key_bytes`: 0 for a column without an index. Otherwise it is the maximum size of the column in an index
 * entry, which limits the length of text and bytea (InnoDB: 3072 bytes for all columns of an index). Raises
 * an error that names the column if its type cannot be indexed.
 */
extern void
kluster_append_column_type(StringInfo out, Oid type, int32 typmod, const char *column, int key_bytes);

/* Can a shard compare two values for equality? Unique indexes and GROUP BY need this. */
extern bool kluster_has_equality(const KlusterType *type);

/*
 * The MySQL literal of some value that the compute node can read; NULL if none is known. A column with this value equals the
 * literal. `type`: not a domain.
 */
extern char *kluster_any_literal(KlusterForm form, Oid type);

/* Has the collation the order of bytes? */
extern bool kluster_compares_bytes(Oid collation);

/* Does a shard sort values like PostgreSQL? For text this needs a collation that compares bytes. */
extern bool kluster_has_order(const KlusterType *type, Oid collation);

#endif
