/*
 * shown_sum.h: in a list without the parts, a distributed table has the sum of their sizes and counters.
 */
#ifndef KLUSTER_SHOWN_SUM_H
#define KLUSTER_SHOWN_SUM_H

#include "postgres.h"

#include "nodes/primnodes.h"

/* Does the function return a figure that each part has for itself? */
extern bool kluster_is_summed(Oid function);

/* What replaces a call of such a function. */
extern Node *kluster_shown_sum(FuncExpr *call);

#endif
