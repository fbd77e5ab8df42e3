/*
 * relation.h: the planner's data for a relation that a shard can return: a table, a join of tables, or groups
 * of either.
 */
#ifndef KLUSTER_RELATION_H
#define KLUSTER_RELATION_H

#include "postgres.h"

#include "nodes/pathnodes.h"
#include "nodes/plannodes.h"

#include "table/options.h"

/* In place of a shard, for a relation that is spread. */
#define KLUSTER_SEVERAL_SHARDS PG_UINT32_MAX

/* How a shard finds the partners of a row. */
typedef enum KlusterMethod
{
	KLUSTER_PROBING, /* by an index of the inner table */
	KLUSTER_HASHING,
	KLUSTER_HASHING_DESPITE_INDEX /* only if it is told to (joins/join_order.h) */
} KlusterMethod;

typedef struct KlusterRel
{
	uint32 shard; /* KLUSTER_ALL_SHARDS: any */
	Relids own;	  /* the tables in it, except those that only EXISTS reads */
	List *remote; /* conditions that the shard checks */
	List *local;  /* conditions that are checked here: RestrictInfos, expressions for groups */

	const struct KlusterSpread *spread; /* partitions/spread.h; NULL: it has no partitioned table */

	/* A table. A partitioned one has only an empty `table`, and `scanned`. */
	KlusterTable *table;
	double scanned;	  /* rows that the shard looks at if it uses only its native indexes */
	bool is_one_row;  /* the conditions have the whole primary key, so no index needs to be chosen */
	List *indexes;	  /* indexes/table_index.h */
	List *uses;		  /* indexes/index_use.h */
	List *subqueries; /* the RestrictInfos of `remote` that have some (expressions/subquery.h) */
	bool has_native_order;
	bool is_in_union;		 /* PostgreSQL has made it a child of a UNION ALL */
	bool has_effects;		 /* its plan may call a volatile function for each row */
	ForeignPath *first_rows; /* a copy of the best path for the LIMIT of the query, if it feeds it */

	/* A join. */
	RelOptInfo *outer;
	RelOptInfo *inner;
	JoinType type;
	List *on;				/* conditions of another join than an inner one */
	RelOptInfo *best_outer; /* the sides with which the shard has the least work */
	RelOptInfo *best_inner;
	KlusterMethod method;
	struct KlusterLeader *leader; /* joins/sent_join.h; NULL: it has none */

	/* Groups of `below`. */
	RelOptInfo *below;
	List *targets; /* target entries: grouping expressions and aggregates */
	List *groups;  /* grouping expressions */
	List *having;  /* conditions that the shard checks for them */
	bool is_grouped;

	/* The pathkeys by which each unit chooses its first rows. The path does not promise them. */
	List *order;

	/* The same relation without the sort order, before a limit. */
	RelOptInfo *unordered;

	/* One unit of a spread relation. It has nothing else. */
	RelOptInfo *whole;
	const struct KlusterUnit *unit;
} KlusterRel;

static inline KlusterRel *
kluster_rel(RelOptInfo *rel)
{
	return rel->fdw_private;
}

/* plan_table.c */
/* How much more a shard needs for a row that it finds by another index than the primary key. */
#define KLUSTER_INDEX_FACTOR 3

extern void kluster_get_rel_size(PlannerInfo *root, RelOptInfo *rel, Oid relation);
extern void kluster_get_paths(PlannerInfo *root, RelOptInfo *rel, Oid relation);

/*
 * May the shard check a condition of the table? Not if it would compute the condition for rows that PostgreSQL hides with
 * a policy or a view: an error would give their values away.
 */
extern bool kluster_checks_at_shard(PlannerInfo *root, RelOptInfo *rel, const RestrictInfo *condition);

/* Divides the conditions of a table into `remote` and `local`. */
extern void kluster_classify_conditions(PlannerInfo *root, RelOptInfo *rel, KlusterRel *info);

/*
 * Is the table read only by comparing columns with values, among them all columns of the primary key? `conditions`:
 * RestrictInfos.
 */
extern bool kluster_is_lookup(RelOptInfo *rel, Oid relation, List *conditions);

/* The column of the table that the condition compares with another value by equality; 0 if there is none. */
extern AttrNumber kluster_bound_column(Relids own, Expr *condition);

/* Does the query run for each row of an outer one? */
extern bool kluster_is_correlated(const PlannerInfo *root);

/* Gives the path that sends the LIMIT and OFFSET of the query the route and the costs of its table. False if it has none. */
extern bool kluster_route_limit(RelOptInfo *rel, ForeignPath *path, const FinalPathExtraData *extra);

/* joins/plan_join.c */
extern void kluster_get_join_paths(PlannerInfo *root, RelOptInfo *join, RelOptInfo *outer, RelOptInfo *inner,
								   JoinType type, JoinPathExtraData *extra);

/* For every join. PostgreSQL calls the function above only for those of foreign tables, which partitioned tables are not. */
extern void kluster_get_spread_join_paths(PlannerInfo *root, RelOptInfo *join, RelOptInfo *outer,
										  RelOptInfo *inner, JoinType type, JoinPathExtraData *extra);

/*
 * joins/sent_path.c: the path that the planner gets for `whole`, whose costs are those of a single statement for all rows. `rel` has the
 * KlusterRel, and the result belongs to the parent of `whole`.
 */
extern Path *kluster_sent_path(PlannerInfo *root, RelOptInfo *rel, ForeignPath *whole);

/* plan_order.c */
/* Can the shard sort by these pathkeys? */
extern bool kluster_ships_pathkeys(PlannerInfo *root, RelOptInfo *rel, List *pathkeys);

/* The member of the pathkey's equivalence class that the shard can sort by; NULL if there is none. */
extern Expr *kluster_sort_expression(RelOptInfo *rel, PathKey *pathkey);

/* Does MySQL's place for NULLs make no difference for the pathkey, in rows that satisfy the conditions? */
extern bool kluster_sorts_nulls_alike(PlannerInfo *root, RelOptInfo *rel, PathKey *pathkey, List *conditions);

/* plan_partition.c */
/* May PostgreSQL leave out this partition when it executes the plan, because of a parameter or a function like now()? */
extern bool kluster_is_pruned_later(PlannerInfo *root, RelOptInfo *rel);

/* Is it a partition, and do the conditions of its table give each column of a unique key of that table a value? */
extern bool kluster_has_table_key(PlannerInfo *root, RelOptInfo *rel);

/* plan_upper.c */
extern void kluster_get_upper_paths(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input,
									RelOptInfo *output, void *extra);

/* For every stage of a query, for the same reason as for joins. */
extern void kluster_get_spread_upper_paths(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input,
										   RelOptInfo *output, void *extra);

/* plan_scan.c */
extern ForeignScan *kluster_get_plan(PlannerInfo *root, RelOptInfo *rel, Oid relation, ForeignPath *path,
									 List *targets, List *clauses, Plan *outer);

/* Sets the costs of a path. `scanned`: rows that the shard reads. `delivered`: rows that it returns. */
extern void kluster_cost(Path *path, double scanned, double delivered);

/* Does the statement change or lock rows of the relation? */
extern bool kluster_is_locked(PlannerInfo *root, Relids own);

/* Are the rows of the table locked after the scan? One without keys cannot be found again, so its scan locks all rows that it reads. */
extern bool kluster_locks_later(PlannerInfo *root, RelOptInfo *rel);

/*
 * The limit that the shard applies. It is the first item in the fdw_private of a path, or NULL. A path that reads one table has its
 * route as the second (indexes/route.h).
 */
typedef struct KlusterLimit
{
	Node *count;
	Node *offset;
	const struct KlusterLeader
		*leader; /* of a join that stops after its first rows; NULL: the shard chooses */
} KlusterLimit;

/* The items in fdw_private of a scan's plan. */
typedef enum KlusterScanItem
{
	KLUSTER_SCAN_TEXT,		 /* query_text */
	KLUSTER_SCAN_ATTRIBUTES, /* integers: where each field goes in the scan tuple */
	KLUSTER_SCAN_KINDS,		 /* integers: the KlusterResultKind of each attribute */
	KLUSTER_SCAN_SHARD,		 /* integer */
	KLUSTER_SCAN_LOCKS,		 /* integer: 1 when it locks rows */
	KLUSTER_SCAN_CANDIDATES, /* rows that are locked later (candidates.h); NIL: none are */
	KLUSTER_SCAN_IS_ONE_ROW, /* integer: 1 when it only compares the whole primary key with values */
	KLUSTER_SCAN_PORTIONS, /* indexes/portions.h; NIL: the text is one plain SELECT, which is sent as it is */
	KLUSTER_SCAN_INDEXES,  /* OIDs, for EXPLAIN */
	KLUSTER_SCAN_SEARCHES, /* integer: 1 when it needs an index column */
	KLUSTER_SCAN_SUBQUERY_TABLES, /* OIDs (expressions/subquery.h) */
	KLUSTER_SCAN_KEY_COLUMNS,	  /* joins/key_column.h */
	KLUSTER_SCAN_MAY_FAIL,		  /* integer: 1 when the shard computes something that fails for some rows */
	KLUSTER_SCAN_BY_TABLE_KEY	  /* integer: 1 when all partitions together have one row for it at most */
} KlusterScanItem;

#endif
