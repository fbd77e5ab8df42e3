/*
 * function_search.h: finds what the functions of expressions can read and do.
 */
#ifndef KLUSTER_FUNCTION_SEARCH_H
#define KLUSTER_FUNCTION_SEARCH_H

#include "postgres.h"

#include "read/expressions/reliance.h"

/* In the current memory context, and without the digests. */
extern KlusterReliance kluster_search_functions(List *expressions);

#endif
