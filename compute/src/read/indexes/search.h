/*
 * search.h: the search of an index column, whose values are known only at execution.
 */
#ifndef KLUSTER_SEARCH_H
#define KLUSTER_SEARCH_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "read/indexes/index_use.h"

/* The index column, quoted and with the alias of its table. */
extern char *kluster_searched_column(const KlusterIndex *index);

/* Returns a node for the plan, and the expressions of the values. `with_missing`: it also finds the rows that are not computed. */
extern List *kluster_plan_search(const KlusterUse *use, bool with_missing, List **values);

typedef struct KlusterSearch KlusterSearch;

/* In the current memory context. */
extern KlusterSearch *kluster_begin_search(List *node);

extern int kluster_search_values(List *node);

/* Can it ask the shard which of its terms is the rarest? */
extern bool kluster_search_estimates(const KlusterSearch *search);
extern void kluster_give_estimator(KlusterSearch *search, KlusterConnection *connection);

/* Would it have asked for the last condition, but had no estimator? */
extern bool kluster_search_lacks_estimate(const KlusterSearch *search);

/* Appends the condition. Leaves garbage in the current memory context. */
extern void
kluster_append_searched(StringInfo out, const KlusterSearch *search, const Datum *values, const bool *nulls);

/* For display, with $first and the following numbers for its values. */
extern void kluster_show_search(StringInfo out, List *node, int first);

#endif
