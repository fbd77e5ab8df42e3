/*
 * sequence_support.h: replaces nextval() and setval() by functions for the whole cluster.
 */
#ifndef KLUSTER_SEQUENCE_SUPPORT_H
#define KLUSTER_SEQUENCE_SUPPORT_H

#include "postgres.h"

#include "nodes/primnodes.h"

/* An expression that takes the next value of an identity column from the sequence of the cluster. */
extern Expr *kluster_identity_call(const NextValueExpr *expression);

/* Registers the planner's hook; called once when the module is loaded. */
extern void kluster_sequence_support_init(void);

#endif
