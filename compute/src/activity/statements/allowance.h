/*
 * allowance.h: limits the extra work of this compute node for statistics: questions to shards about their rows, and plans.
 *
 * All sessions share an allowance, which grows at a fixed rate up to a limit. Less urgent work must leave a part of it. So a
 * flood of cheap statements cannot keep a slow one from being measured.
 */
#ifndef KLUSTER_ALLOWANCE_H
#define KLUSTER_ALLOWANCE_H

#include "postgres.h"

#include "datatype/timestamp.h"

/* The quarters of the allowance that the work must leave. */
typedef enum KlusterUrgency
{
	KLUSTER_FOR_SURPRISE = 0,
	KLUSTER_FOR_NEWCOMER = 1,
	KLUSTER_FOR_ROUTINE = 3
} KlusterUrgency;

extern void kluster_allowance_init(void);

extern bool kluster_is_allowed(KlusterUrgency urgency, TimestampTz now);

/* `units`: one for each question or plan. */
extern void kluster_spend_allowance(int units, TimestampTz now);

#endif
