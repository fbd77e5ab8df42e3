/*
 * deferral.h: changes that are deferred to the end of their statement.
 *
 * In PostgreSQL a statement does not see its own changes. Scans that have started before the first change do
 * not see them either. But a scan that runs again for each row (a correlated subquery, or the inner side of a
 * nested loop) would see the changes of earlier rows, and so would a STABLE function. If a statement has one of these,
 * its changes are collected, on disk if necessary, and sent in the same order after all rows were read.
 */
#ifndef KLUSTER_DEFERRAL_H
#define KLUSTER_DEFERRAL_H

#include "postgres.h"

#include "nodes/execnodes.h"

#include "write/sending/targets.h"

/* Defers a change to the end of the statement. */
extern void kluster_defer(EState *estate, const KlusterChange *change);

/* Sends the deferred changes, if there are any. pending.h says when. */
extern void kluster_send_deferred(EState *estate);

/* Raises an error if a change by a row's key has affected several rows. */
extern void kluster_require_one_row(Oid relation, uint64 affected);

#endif
