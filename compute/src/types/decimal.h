/*
 * decimal.h: converts MySQL's text of a decimal to a numeric.
 */
#ifndef KLUSTER_DECIMAL_H
#define KLUSTER_DECIMAL_H

#include "postgres.h"

/* After a computed number, this sign and a scale may follow. The digits beyond this scale are zeros, and are dropped. */
#define KLUSTER_SCALE_SIGN '/'

extern Datum kluster_read_decimal(const char *text, int32 typmod);

#endif
