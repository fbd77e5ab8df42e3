/*
 * totals.h: the sums of all statements of this compute node since its start, for metrics.
 */
#ifndef KLUSTER_TOTALS_H
#define KLUSTER_TOTALS_H

#include "activity/statements/counts.h"

extern void kluster_totals_init(void);

extern void kluster_add_to_totals(const KlusterSums *call);

#endif
