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
	bool is_source;		 /* of a generated column, a check, an index column or the key of a spread */
	AttrNumber computed; /* in a spread: the column of the first copy, which computes the value for all */
} KlusterTarget;

/* A CHECK constraint that is new, or has a converted column. */
typedef struct KlusterCheck
{
	Oid constraint;
	char *name;
	Expr *condition;
} KlusterCheck;

/* Rewrites whose rows go to other tables than their own (rewrite_spread.h). All of them have their fields at the same positions. */
typedef struct KlusterSpread
{
	Oid relid;
	int source_count;
	List *sources; /* of KlusterRewrite */
	List *copies;  /* of KlusterRewrite, by remainder; the sources themselves if a new type moves the rows */

	/* How a row finds its hash partition. */
	List *key; /* expressions of the row of the first copy; NIL: there is no other copy */
	FmgrInfo hashes[PARTITION_MAX_KEYS];
	Oid collations[PARTITION_MAX_KEYS];
} KlusterSpread;

typedef struct KlusterRewrite
{
	KlusterNeed need;
	Oid relid;	 /* the table; that of the spread if there is one, because its parts come and go */
	char *label; /* for errors */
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

	KlusterSpread *spread; /* NULL: it has one copy on the shards of the table */
	int origin;			   /* its position among the sources */
	bool is_new;		   /* a copy that takes the rows as they are, and replaces no table */

	/* Set while the table is copied. */
	List *shards; /* rows are read from the first */
	char *source; /* the present name of the table */
	KlusterMarked copy;
	KlusterMarked aside;
} KlusterRewrite;

/*
 * NULL if the change never needs a copy. `least`: what the statement needs in any case. `counters`: shared by its tables. `spread`: NULL,
 * or the one of which the table becomes the next source and copy.
 */
extern KlusterRewrite *
kluster_plan_rewrite(KlusterTableShape *before, KlusterTableShape *after, const KlusterKnown *known,
					 KlusterNeed least, List **counters, KlusterSpread *spread);

/* A plan without a copy, which only reads the key and these columns. */
extern KlusterRewrite *kluster_plan_reading(KlusterTableShape *shape, const Bitmapset *sources);

extern KlusterSpread *kluster_begin_spread(Oid relid, int source_count);

/* Call it when the spread has all its sources and copies. */
extern void kluster_complete_spread(KlusterSpread *spread);

/*
 * The plans that take the rows of a table as they are from the former shapes into the new ones. Each list has hash partitions, the
 * new ones by remainder, or the table itself.
 */
extern List *kluster_plan_spreading(Oid relid, const List *former, const List *shapes);

/* Must each row of a copy say from which source it has come? */
extern bool kluster_has_origins(const KlusterRewrite *rewrite);

/* The rewrites with the copies for these. */
extern List *kluster_copies_of(const List *rewrites);

/* A text that is equal for plans that give the same copy. */
extern char *kluster_plan_text(const KlusterRewrite *rewrite);

/* Adds what the copy has checked to the KlusterKnown of its table. */
extern void kluster_note_checked(const List *known, const KlusterRewrite *rewrite);

#endif
