/*
 * rewrite_plan.h: how the rows of a table become those of its copy.
 *
 * A plan is made while the catalogs have the new definition. It does not need them afterwards, so it also works when the change
 * of the catalogs was only a rehearsal (rewrite_online.h).
 */
#ifndef KLUSTER_REWRITE_PLAN_H
#define KLUSTER_REWRITE_PLAN_H

#include "postgres.h"

#include "access/tupdesc.h"

#include "definitions/tables/ddl_rows.h"
#include "definitions/tables/ddl_swap.h"
#include "table/table_shape.h"
#include "types/value.h"

/* When a change needs a copy; in ascending order. */
typedef enum KlusterNeed
{
	KLUSTER_NEVER,
	KLUSTER_IF_LARGE, /* the shard could make the change, but in one long statement */
	KLUSTER_IF_ROWS,
	KLUSTER_ALWAYS
} KlusterNeed;

/* A column that is read from the table. */
typedef struct KlusterField
{
	AttrNumber number; /* 0: the hidden key */
	char *name;		   /* in MySQL */
	char *type;
	KlusterCodec *codec;
	bool is_source; /* of a conversion */
	bool is_whole;	/* is read together with its overflow; otherwise as it is stored */
} KlusterField;

/* Takes the place of the sequence of a new serial or identity column, which a rehearsal does not keep. */
typedef struct KlusterCounter
{
	Oid namespace;
	char *name;
	int64 start;
	int64 increment;
	int64 minimum;
	int64 maximum;
	bool cycles;
	bool is_used;
	int64 last;
} KlusterCounter;

/* A column of the copy. It has either a field, a value or a counter. */
typedef struct KlusterTarget
{
	const KlusterColumnShape *column;
	char *label; /* the name in PostgreSQL */
	KlusterCodec *codec;
	int field; /* position of the field that is copied as it is; -1: none */
	Expr *value;
	bool is_generated; /* so `value` reads the new row */
	KlusterCounter *counter;
	bool is_source; /* of a generated column, a check or an index column */
} KlusterTarget;

/* A CHECK constraint that is new, or has a converted column. */
typedef struct KlusterCheck
{
	Oid constraint;
	char *name;
	Expr *condition;
} KlusterCheck;

/* How a row finds its hash partition. */
typedef struct KlusterRouting
{
	int count;
	int fields[PARTITION_MAX_KEYS]; /* positions */
	FmgrInfo hashes[PARTITION_MAX_KEYS];
	Oid collations[PARTITION_MAX_KEYS];
} KlusterRouting;

typedef struct KlusterRewrite
{
	KlusterNeed need;
	KlusterTableShape *before;
	KlusterTableShape *after;
	char *schema;
	TupleDesc old_row;
	TupleDesc new_row;
	List *fields;
	List *key;		   /* the fields of the primary key in MySQL */
	bool keeps_key;	   /* the copy has the same key; otherwise the former one is in columns of its own */
	bool keeps_unique; /* rows that the table has at one moment satisfy the unique keys of the copy */
	List *targets;
	List *checks;

	/* See rewrite_spread.h. */
	List *copies; /* of KlusterRewrite, by remainder; NIL: it has one copy on the shards of the table */
	KlusterRouting *routing; /* NULL: the table is mirrored */
	bool is_spread;			 /* it is one of the `copies` */

	/* Set while the table is copied. */
	List *shards; /* rows are read from the first */
	char *source; /* the present name of the table */
	KlusterMarked copy;
	KlusterMarked aside;
} KlusterRewrite;

/* NULL if the change never needs a copy. `counters`: shared by the tables of the statement. */
extern KlusterRewrite *kluster_plan_rewrite(KlusterTableShape *before, KlusterTableShape *after,
											const KlusterKnown *known, List **counters);

/* A plan without a copy, which only reads the key and these columns. */
extern KlusterRewrite *kluster_plan_reading(KlusterTableShape *shape, const Bitmapset *sources);

/* A plan that takes the rows as they are into the tables with these shapes: its hash partitions by remainder, or itself. */
extern KlusterRewrite *kluster_plan_spreading(KlusterTableShape *before, const List *shapes);

/* A text that is equal for plans that give the same copy. */
extern char *kluster_plan_text(const KlusterRewrite *rewrite);

/* Adds what the copy has checked to the KlusterKnown of its table. */
extern void kluster_note_checked(const List *known, const KlusterRewrite *rewrite);

#endif
