/*
 * key_origin.h: follows the columns of a node down to the scan that reads them.
 */
#ifndef KLUSTER_KEY_ORIGIN_H
#define KLUSTER_KEY_ORIGIN_H

#include "read/scan.h"

/*
 * The scan whose rows have all these expressions of the node as fields, and the numbers of the fields. NULL if there is
 * none.
 */
extern KlusterScan *kluster_key_origin(PlanState *node, const List *expressions, List **fields);

#endif
