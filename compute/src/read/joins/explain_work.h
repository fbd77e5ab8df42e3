/*
 * explain_work.h: what EXPLAIN ANALYZE shows about the work of the shards.
 */
#ifndef KLUSTER_EXPLAIN_WORK_H
#define KLUSTER_EXPLAIN_WORK_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "base/compat.h"
#include "remote/statements/meter.h"

/* For a query whose nodes are ready: gives meters to its scans and to the tables that it changes, if EXPLAIN runs it. */
extern void kluster_start_meters(QueryDesc *query);

/* Shows nothing for NULL. */
extern void kluster_explain_work(KlusterMeter *meter, ExplainState *explain);

#endif
