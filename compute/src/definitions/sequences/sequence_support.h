/*
 * sequence_support.h: replaces nextval() and setval() by functions for the whole cluster.
 */
#ifndef KLUSTER_SEQUENCE_SUPPORT_H
#define KLUSTER_SEQUENCE_SUPPORT_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/plannodes.h"

/* An expression that takes the next value of an identity column from the sequence of the cluster. */
extern Expr *kluster_identity_call(const NextValueExpr *expression);

/* Is it the call in such an expression, which no user can write? PostgreSQL has checked the privileges for its statement. */
extern bool kluster_is_identity_call(const Node *call);

/* Before planning: returns the query with such expressions for its identity columns. */
extern Query *kluster_replace_identities(Query *query);

/* Before the execution: lets the sequences that the query reads show the position of the cluster. */
extern void kluster_prepare_read_sequences(const PlannedStmt *planned, const char *source);

#endif
