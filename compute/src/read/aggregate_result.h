/*
 * aggregate_result.h: results of aggregates that the compute node makes from a sum and a count.
 */
#ifndef KLUSTER_AGGREGATE_RESULT_H
#define KLUSTER_AGGREGATE_RESULT_H

#include "postgres.h"

#include "nodes/primnodes.h"

/*
 * What the fields of a shard's answer become. A partition returns the state of an aggregate, and PostgreSQL combines the
 * states of all partitions.
 */
typedef enum KlusterResultKind
{
	KLUSTER_ONE_FIELD,		/* the value itself. All other kinds have two fields: sum and count */
	KLUSTER_AVERAGE,		/* their quotient */
	KLUSTER_INTEGERS_STATE, /* the state of avg() of smallint or integer */
	KLUSTER_BIGINTS_STATE,	/* the state of sum() or avg() of bigint */
	KLUSTER_NUMERICS_STATE	/* the state of sum() or avg() of numeric */
} KlusterResultKind;

/* For an expression that ships. */
extern KlusterResultKind kluster_result_kind(const Expr *expression);

/* MySQL would compute equal aggregates twice. So a sum or a count may be this sign and the position of another field instead. */
#define KLUSTER_SAME_FIELD '='

/* The value for a kind with two fields, which begin at `first`. `nan_digits`: of the sum. */
extern Datum
kluster_aggregate_result(KlusterResultKind kind, char **fields, int first, int nan_digits, bool *is_null);

#endif
