/*
 * moving_rows.h: could a statement that locks rows follow an index in which these rows can move? (locking_search.h)
 *
 * MySQL chooses among its native indexes itself, so this asks which ones it could take. Rows stay in their place in an index whose
 * columns belong to the primary key, or have a single value in the conditions.
 */
#ifndef KLUSTER_MOVING_ROWS_H
#define KLUSTER_MOVING_ROWS_H

#include "postgres.h"

#include "read/deparse.h"
#include "read/indexes/route.h"

/*
 * Returns the safeguard, an item of the plan. NULL: none is needed. A String: the hint for an index that is as good as all others,
 * and in which rows stay. A Boolean: the keys must be found first. `conditions`: RestrictInfos.
 */
extern Node *kluster_plan_safeguard(PlannerInfo *root, const KlusterSelect *select, List *conditions,
									const KlusterRoute *route);

#endif
