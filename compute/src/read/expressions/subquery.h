/*
 * subquery.h: subqueries in the conditions of a table that its shard runs itself.
 *
 * PostgreSQL plans a subquery before the query around it. If that plan is one statement for the same shard, its text goes into the
 * condition, with the columns of the outer row in place of its values. The plan stays in the statement and never runs, so privileges and
 * locks of its tables are checked as always.
 */
#ifndef KLUSTER_SUBQUERY_H
#define KLUSTER_SUBQUERY_H

#include "postgres.h"

#include "read/deparse.h"
#include "read/expressions/term.h"

/* kluster_with_subqueries() if `shard` can check all these conditions and this pays; otherwise NIL. */
extern List *kluster_sent_subqueries(PlannerInfo *root, RelOptInfo *rel, uint32 shard);

/* For a SubPlan or an AlternativeSubPlan. */
extern bool kluster_subquery_term(const KlusterScope *scope, Expr *expression, KlusterTerm *term);
extern void kluster_deparse_subquery(KlusterDeparse *deparse, Expr *expression);

#endif
