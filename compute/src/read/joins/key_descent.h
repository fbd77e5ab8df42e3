/*
 * key_descent.h: follows a column of a join down to the scans whose rows can be left out if the join will reject their value.
 */
#ifndef KLUSTER_KEY_DESCENT_H
#define KLUSTER_KEY_DESCENT_H

#include "read/joins/key_filter.h"

/*
 * KlusterFiltereds for an expression of a join that is a column of its child `side`; otherwise NIL. `repeats`: the join can run again
 * with other keys.
 */
extern List *kluster_scans_with_column(PlanState *side, const Expr *expression, bool repeats);

#endif
