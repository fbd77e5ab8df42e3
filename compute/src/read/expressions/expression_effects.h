/*
 * expression_effects.h: could anybody notice that an expression is computed before its turn?
 */
#ifndef KLUSTER_EXPRESSION_EFFECTS_H
#define KLUSTER_EXPRESSION_EFFECTS_H

#include "postgres.h"

#include "nodes/nodes.h"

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
extern void kluster_add_effects(Node *expression, KlusterEffects *effects);

#endif
