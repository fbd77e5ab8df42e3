/*
 * key_filter.h: in a hash or merge join, the shards send only those rows of one side that can match the keys of the other side.
 *
 * The keys are collected from the rows of a node while these pass: into the hash table, or into a store from which the join gets them
 * later. A scan that starts after the last of them adds a condition to its statement (key_set.h). One that starts earlier does
 * without, because the join checks all rows anyway.
 */
#ifndef KLUSTER_KEY_FILTER_H
#define KLUSTER_KEY_FILTER_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "read/joins/key_column.h"
#include "read/scan.h"

/* A scan that is filtered, and by which column. */
typedef struct KlusterFiltered
{
	ForeignScanState *node;
	KlusterKeyColumn column;
} KlusterFiltered;

/* For one condition of a join. */
typedef struct KlusterKeyFilter
{
	Expr *key; /* of a row of the side with the keys */
	Oid key_type;
	KlusterCodec *codec; /* of the columns */
	List *scans;		 /* KlusterFiltered */
} KlusterKeyFilter;

/* key_filter_plan.c */
/* Defines `kluster.key_filters`. */
extern void kluster_define_key_filters(void);

/* For a query whose nodes are ready, after its lookups. `flags`: those of the executor. */
extern void kluster_start_key_filters(QueryDesc *query, int flags);

/* key_filter.c */
/* `hashing`: the join that puts the rows of `node` into its hash table. NULL: they are read ahead, and the node runs only once. */
extern void kluster_collect_keys(PlanState *node, HashJoinState *hashing, List *filters);

/* Call it when the first row of a scan is asked for. Reads the rows with its keys, if that is its turn. */
extern void kluster_await_keys(const KlusterScan *scan);

/* Would it get a filter if it started in its turn? */
extern bool kluster_expects_keys(const KlusterScan *scan);

/*
 * The statement with the conditions for the keys that are known, until the scan's next row. NULL if no row can match, except for a scan
 * in portions.
 */
extern const char *kluster_with_key_filters(const KlusterScan *scan, const char *sql);

extern void kluster_explain_key_filters(const ForeignScanState *node, ExplainState *explain);

#endif
