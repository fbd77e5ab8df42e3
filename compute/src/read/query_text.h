/*
 * query_text.h: SQL text with placeholders for values that are known only at execution.
 *
 * The planner creates it (deparse.c) and stores it in the plan. The executor replaces the placeholders by
 * literals.
 */
#ifndef KLUSTER_QUERY_TEXT_H
#define KLUSTER_QUERY_TEXT_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "nodes/execnodes.h"
#include "nodes/pg_list.h"

#include "read/expressions/risk.h"
#include "types/value.h"

/* The kind of a placeholder. */
typedef enum KlusterHole
{
	KLUSTER_HOLE_COMPARAND, /* a value that is compared with stored ones */
	KLUSTER_HOLE_LIST,		/* the items of an array, in parentheses */
	KLUSTER_HOLE_STORED,	/* a value to store */
	KLUSTER_HOLE_LOWER,		/* a bound for a value that cannot be compared exactly (indexes/bound.h) ... */
	KLUSTER_HOLE_UPPER,		/* ... on either side */
	KLUSTER_HOLE_SEARCH,	/* the condition on an index column (indexes/search.h), for ... */
	KLUSTER_HOLE_KEY		/* ... the values that follow it, which have no text of their own */
} KlusterHole;

/* The text during planning. */
typedef struct KlusterText
{
	StringInfoData sql;
	List *offsets;		   /* integers: where the holes are */
	List *holes;		   /* integers: KlusterHole */
	List *types;		   /* OIDs of types and ... */
	List *typmods;		   /* ... integers, to write the values as */
	List *expressions;	   /* the values */
	List *searches;		   /* one for each such hole */
	List *subquery_tables; /* OIDs */
	List *lengths;		   /* integers: `longest` at each hole */
	List *risks;		   /* integers: KlusterRisk; none where an error is raised at once */
	bool fails_at_once;	   /* while values are written whose errors do not wait */
	int longest; /* not 0 while columns are written as they are stored, and values for them (kluster_fit_codec()) */
	bool may_fail;		 /* it computes something that fails for some rows, as by an overflow */
	uint64 terms_in_utc; /* kluster_terms_in_utc at its begin */
} KlusterText;

extern void kluster_text_init(KlusterText *text);
extern void kluster_text_hole(KlusterText *text, KlusterHole hole, Expr *expression, Oid type, int32 typmod);

/* Lets an error of the last hole wait until a row needs its value (expressions/risk.h). */
extern void kluster_postpone_error(KlusterText *text, KlusterRisk risk);

extern void kluster_text_search(KlusterText *text, List *search, List *values);

/* Converts the text to a node for the plan; the expressions must be added to fdw_exprs. */
extern List *kluster_text_node(const KlusterText *text);

/* The text during execution. */
typedef struct KlusterQuery
{
	const char *sql;
	int count;
	int *offsets;
	KlusterHole *holes;
	KlusterCodec **codecs;
	const List *risks;
	bool counts_on_utc;
	List *searches; /* KlusterSearch */
	List *states;	/* ExprStates */
	StringInfoData filled;
	NullableDatum *values; /* of its holes, except for searches; NULL after an error */
	bool has_error;		   /* in place of a value */
	bool assigns_error;	   /* so it fails, or changes no row */
	bool is_being_filled;  /* the functions of its values can run other statements */

	/* For searches that ask the shard before they are written; NULL: they do without. */
	struct KlusterConnection *(*connect)(void *argument);
	void *argument;
	bool lacks_estimate; /* the filled text has such a search, which had to do without */
} KlusterQuery;

extern KlusterQuery *kluster_query_begin(List *node, List *expressions, PlanState *parent);

/* The SQL with the current values; valid until the next call. */
extern const char *kluster_query_fill(KlusterQuery *query, ExprContext *context);

/* The SQL with $1, $2 ... for display. */
extern char *kluster_query_show(List *node);

/* Appends the items of an array for IN. `may_search`: the shard may use an index for them. */
extern void kluster_append_list(StringInfo out, KlusterCodec *codec, Datum value, bool may_search);

#endif
