/*
 * term.h: what is known about an expression that a shard can compute, and how it is written.
 *
 * MySQL has narrower types than PostgreSQL, and goes on with a warning where they do not suffice. So each term has bounds for its
 * values. An operation is sent only if these prove that the result is exact, or with a check that fails like PostgreSQL.
 *
 * All functions that make a term return false if the shard cannot compute the expression.
 */
#ifndef KLUSTER_TERM_H
#define KLUSTER_TERM_H

#include "postgres.h"

#include <math.h>

#include "nodes/pathnodes.h"

#include "types/type_map.h"

typedef struct KlusterScope
{
	Relids own; /* the tables of the statement; other columns are values */

	PlannerInfo *root; /* for subqueries (subquery.h); NULL: they do not ship */

	/*
	 * The expression is for the definition of a table. Which of them ship, and their text, decide the shape of tables that
	 * exist. So no operation may be added for them.
	 */
	bool is_definition;
} KlusterScope;

/* Stands for an infinite number, such as the year of the timestamp `infinity`. */
#define KLUSTER_INFINITE_NUMBER "1000000000000000000"

/* Numbers up to this magnitude compare with it like with infinity. */
#define KLUSTER_FINITE_NUMBERS 1e17

typedef struct KlusterTerm
{
	KlusterForm form;

	/*
	 * Numbers: the largest magnitude. Text: the most characters. Dates and timestamps: the most days before or after the years
	 * that shards store. Infinite values do not count. HUGE_VAL: unknown.
	 */
	double most;
	int scale;			   /* the most digits after the point. Floats: 0 if they are whole and never -0 */
	bool has_scales;	   /* PostgreSQL shows fewer of these digits for some rows */
	bool is_null;		   /* the constant */
	bool may_be_infinite;  /* numbers: see above. Others: as they are stored or counted */
	bool is_counted;	   /* a date or timestamp as PostgreSQL's number of days or microseconds since 2000 */
	bool is_only_compared; /* may be the substitute of a value (kluster_append_comparand()) */
	bool is_value;		   /* a constant or a parameter */
	int nan_digits;		   /* decimals: of its sentinel for NaN (special_terms.h); 0: it has none */

	/* These include the operands. */
	bool may_fail;		  /* for some rows */
	bool has_risky_value; /* a value that is computed before the statement is sent, and may fail then */
	int size;			  /* roughly the operations in its text */
	int decimal_operations;

	/* MySQL text with `$n` for the nth operand; NULL: deparse_expression.c knows it. */
	const char *pattern;

	/* With `has_scales`: MySQL text for the scale, or NULL if the value is. `#n` is the same for an operand. */
	const char *scale_pattern;

	/*
	 * For an operation with `nan_digits`: MySQL text that tells whether one of its columns is NaN, and that for the value if none is.
	 * `~n` and `@n` are the same for an operand.
	 */
	const char *nan_test;
	const char *unguarded;
	List *operands;
} KlusterTerm;

/* shippable.c */
extern bool kluster_term(const KlusterScope *scope, Expr *expression, KlusterTerm *term);

/* term.c: columns, constants and parameters. */
extern bool kluster_column_term(const KlusterScope *scope, const Var *column, KlusterTerm *term);
extern bool kluster_constant_term(const Const *constant, KlusterTerm *term);
extern bool kluster_parameter_term(Expr *parameter, KlusterTerm *term);

/* The form of a value that is only compared with stored values. */
extern bool kluster_comparand_form(Oid type, int32 typmod, KlusterForm *form);

/* The largest magnitude of an integer type; HUGE_VAL for other types. */
extern double kluster_most_of(Oid type);

/* Makes `expression` the next operand of `term`. */
extern bool
kluster_add_operand(const KlusterScope *scope, KlusterTerm *term, Expr *expression, KlusterTerm *operand);

/* Gives `term` the form and the bounds of `other`. */
extern void kluster_take_values(KlusterTerm *term, const KlusterTerm *other);

/* For a new term: it is computed as `other`, which has the same value. */
extern bool kluster_term_as(const KlusterScope *scope, Expr *other, KlusterTerm *term);

/* The value of an integer constant that is not NULL. */
extern bool kluster_is_integer_constant(const Expr *expression, int64 *value);

/* numbers.c. For operations, `term` has its operands. `right`: NULL if there is only one. */
extern bool kluster_arithmetic_term(const KlusterScope *scope, const OpExpr *operation, char sign,
									const KlusterTerm *left, const KlusterTerm *right, KlusterTerm *term);
extern bool kluster_number_function_term(const KlusterScope *scope, const FuncExpr *call, KlusterTerm *term);

/* Has MySQL's decimal room for all values, with this many further digits before the point? */
extern bool kluster_fits_decimal(const KlusterTerm *term, int further);

/* moments.c */
extern bool kluster_is_moment(KlusterForm form);
extern void kluster_describe_moment(const Const *constant, KlusterTerm *term);
extern bool kluster_moment_arithmetic_term(const KlusterScope *scope, const OpExpr *operation, char sign,
										   KlusterTerm *term);
extern bool kluster_moment_function_term(const KlusterScope *scope, const FuncExpr *call, KlusterTerm *term);

/* Gives a comparison the pattern that it needs, if any. */
extern bool kluster_compare_moments(const KlusterScope *scope, const char *symbol, const KlusterTerm *left,
									const KlusterTerm *right, KlusterTerm *term);

/* Call it when the time zone of the session is set. Plans that count on UTC are made again. */
extern void kluster_note_time_zone(void);

/* Grows with each term that counts on UTC. A running query cannot be planned again, so its statements check the zone. */
extern uint64 kluster_terms_in_utc;
extern void kluster_require_utc(void);

/* strings.c */
extern bool
kluster_string_function_term(const KlusterScope *scope, Oid function, List *arguments, KlusterTerm *term);

/* For LIKE on char(n), which sees the blanks that shards do not store. */
extern bool kluster_match_padded(const char *symbol, const char *like, KlusterTerm *term);

/* choices.c: CASE, COALESCE, NULLIF, GREATEST and LEAST. */
extern bool kluster_choice_term(const KlusterScope *scope, Expr *expression, KlusterTerm *term);

/* shippable_aggregate.c. The term of an average is its sum. */
extern bool kluster_aggregate_term(const KlusterScope *scope, const Aggref *aggregate, KlusterTerm *term);

#endif
