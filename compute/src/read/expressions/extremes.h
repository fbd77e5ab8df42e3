/*
 * extremes.h: keeps MySQL from taking a wrong minimum or maximum from an index.
 *
 * It reads only the entry at the end of a range, also for each group. That is the wrong entry if the range includes NULL, has rounded
 * bounds, or is wider than the conditions. For MIN and MAX of an expression it reads the rows.
 */
#ifndef KLUSTER_EXTREMES_H
#define KLUSTER_EXTREMES_H

#include "postgres.h"

#include "read/deparse.h"

/* The pattern (term.h) to write instead of the usual one of any aggregate. */
extern const char *
kluster_exact_aggregate(const KlusterDeparse *deparse, const Aggref *aggregate, const char *pattern);

#endif
