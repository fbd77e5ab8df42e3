/*
 * attempt.h: computes a value that no row may need, and catches its error (risk.h).
 */
#ifndef KLUSTER_ATTEMPT_H
#define KLUSTER_ATTEMPT_H

#include "postgres.h"

#include "nodes/execnodes.h"

#include "read/expressions/risk.h"

/* Returns the error, in the current memory context; NULL if there is none. Raises those that `risk` does not let it catch. */
extern ErrorData *
kluster_attempt_value(ExprState *state, ExprContext *context, KlusterRisk risk, NullableDatum *value);

#endif
