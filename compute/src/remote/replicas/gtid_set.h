/*
 * gtid_set.h: sets of transactions, as MySQL shows them in gtid_executed.
 */
#ifndef KLUSTER_GTID_SET_H
#define KLUSTER_GTID_SET_H

#include "postgres.h"

/* One piece of memory, which pfree() releases. */
typedef struct KlusterGtidSet KlusterGtidSet;

/* NULL if the text is no such set. */
extern KlusterGtidSet *kluster_parse_gtids(const char *text);

extern KlusterGtidSet *kluster_copy_gtids(const KlusterGtidSet *set);
extern bool kluster_has_all_gtids(const KlusterGtidSet *set, const KlusterGtidSet *part);

#endif
