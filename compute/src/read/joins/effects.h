/*
 * effects.h: could anybody notice that a node is read before its turn?
 */
#ifndef KLUSTER_EFFECTS_H
#define KLUSTER_EFFECTS_H

#include "postgres.h"

#include "read/expressions/expression_effects.h"
#include "read/joins/row_buffer.h"

/* The effects of reading further rows of this kind after the first one. */
extern KlusterEffects kluster_reading_effects(PlanState *node, KlusterBufferKind kind);

/* The same for all rows of a node. */
extern KlusterEffects kluster_node_effects(PlanState *node);

/* What a node and those below it compute for its remaining rows. `has_begun`: it has returned a row. */
extern List *kluster_coming_expressions(PlanState *node, bool has_begun);

/* The SubPlans in expressions of a plan. */
extern List *kluster_subqueries_in(List *expressions);

/* Does the node read all rows of its outer child before it returns one? */
extern bool kluster_reads_all_first(const PlanState *node);

#endif
