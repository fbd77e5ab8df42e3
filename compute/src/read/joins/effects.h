/*
 * effects.h: could anybody notice that an expression is computed, or a node is read, before its turn?
 */
#ifndef KLUSTER_EFFECTS_H
#define KLUSTER_EFFECTS_H

#include "postgres.h"

#include "read/joins/row_buffer.h"

typedef struct KlusterEffects
{
	bool is_volatile;
	bool may_fail;	/* for some values */
	bool runs_code; /* such as a query, after whose error only a rollback cleans up */
	bool locks_rows;
	bool reads_local_table; /* WHERE CURRENT OF takes the row at which such a scan stands */
} KlusterEffects;

extern KlusterEffects kluster_function_effects(Oid function);
extern KlusterEffects kluster_expression_effects(Node *expression);

/* The effects of reading further rows of this kind after the first one. */
extern KlusterEffects kluster_reading_effects(PlanState *node, KlusterBufferKind kind);

/* The same for all rows of a node. */
extern KlusterEffects kluster_node_effects(PlanState *node);

/* The SubPlans in expressions of a plan. */
extern List *kluster_subqueries_in(List *expressions);

/* Does the node read all rows of its outer child before it returns one? */
extern bool kluster_reads_all_first(const PlanState *node);

#endif
