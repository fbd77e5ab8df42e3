/*
 * route_text.h: what a route adds to the statement of a scan.
 */
#ifndef KLUSTER_ROUTE_TEXT_H
#define KLUSTER_ROUTE_TEXT_H

#include "postgres.h"

#include "read/deparse.h"
#include "read/indexes/route.h"

#define KLUSTER_BETWEEN_RANGES " UNION ALL "

/* Ends a first range that is sent only with a condition in its place (null_order.h). */
#define KLUSTER_NULLS_OF_GROUP "NULLS_OF_LAST_GROUP"

/*
 * Like kluster_deparse_select(). Several ranges are written as "(SELECT ...) UNION ALL (SELECT ...)", in the order in which they are
 * needed.
 *
 * For the order of a sort key, the first range has the rows that are not computed. In an order with runs, a further field tells the place of each row:
 * NULL if it is from such a first range; empty if it is in its place; otherwise it is equal for neighbours that are not in order.
 */
extern void
kluster_deparse_route(KlusterDeparse *deparse, const KlusterSelect *select, const KlusterRoute *route);

#endif
