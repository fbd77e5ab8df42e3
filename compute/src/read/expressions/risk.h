/*
 * risk.h: values that are computed before their statement is sent.
 *
 * PostgreSQL computes such a value when a row needs it, which may be never. Only for a search in an index it does so at once. So the error
 * of a value is caught, and the shard gets a text that raises it for the first row that needs the value (attempt.h). If the error cannot be
 * caught, or the value has effects, the expression around it stays on the compute node.
 */
#ifndef KLUSTER_RISK_H
#define KLUSTER_RISK_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Of computing a value that no row needs, in ascending order. */
typedef enum KlusterRisk
{
	KLUSTER_NO_RISK,
	KLUSTER_CLEAN_ERROR,	/* which leaves nothing to clean up */
	KLUSTER_ERROR_IN_CODE,	/* which can be caught in a subtransaction */
	KLUSTER_UNCAUGHT_ERROR, /* or locks of rows */
	KLUSTER_EFFECT			/* a subquery calls a function such as nextval() */
} KlusterRisk;

extern KlusterRisk kluster_risk_of(PlannerInfo *root, Expr *value);

/* The greatest risk of the values in an expression over the tables `own`, or in a list of such expressions. */
extern KlusterRisk kluster_risk_in(PlannerInfo *root, Relids own, Node *expression);

/* Does the condition compare a column of an index with a value? */
extern bool kluster_is_index_search(PlannerInfo *root, Relids own, Expr *condition);

/* The scan of DECLARE must start at once to keep its rows, but an effect must wait for the first FETCH. */
extern bool kluster_would_delay_cursor(PlannerInfo *root, Relids own, Expr *condition);

/* May the values of a condition be computed before it is known whether a row needs them? */
extern bool kluster_may_compute_early(PlannerInfo *root, Relids own, Expr *condition);

/* True while the query of a cursor or of a loop of PL/pgSQL is planned. */
extern bool kluster_plans_cursor;

#endif
