/*
 * route.h: the way by which a scan gets the rows of its table.
 *
 * MySQL chooses among its native indexes itself, and knows the rows better than the planner here. So a route only adds what MySQL
 * cannot know: searches of index columns, conditions in a form that its indexes serve, and the index for an order. The conditions
 * of the query are always checked as well.
 */
#ifndef KLUSTER_ROUTE_H
#define KLUSTER_ROUTE_H

#include "postgres.h"

#include "read/indexes/index_order.h"

typedef enum KlusterReading
{
	KLUSTER_READ_ALL,	   /* by one statement without a limit */
	KLUSTER_READ_TO_LIMIT, /* the LIMIT of the query counts the rows of this scan */
	KLUSTER_READ_AS_NEEDED /* the query probably needs only the first rows, but their number is not known */
} KlusterReading;

typedef struct KlusterRoute
{
	List *uses;				  /* the best one first; NIL: the shard reads the table */
	KlusterIndexOrder *order; /* NULL: the shard sorts the rows, if the path has an order */
	bool is_forced;			  /* the shard must take one of these indexes */
	KlusterReading reading;
} KlusterRoute;

/* The best uses of all indexes together, when the tables `outer` give values. */
extern KlusterRoute *kluster_best_route(RelOptInfo *rel, Relids outer);

/* The routes that give the order of the query or its beginning, without values of other tables. */
extern List *kluster_ordered_routes(PlannerInfo *root, RelOptInfo *rel);

/* The share of the table that the shard looks at. */
extern Selectivity kluster_route_share(const KlusterRoute *route);

/* Does it need an index column? Statements that are sent as a whole do without. */
extern bool kluster_route_searches(const KlusterRoute *route);

/* Has its statement several ranges or runs, which only portions.h can read? */
extern bool kluster_has_ranges(const KlusterRoute *route);

/* The OIDs of its indexes in PostgreSQL. */
extern List *kluster_route_indexes(const KlusterRoute *route);

/* The route of a statement that is sent as a whole. */
extern KlusterRoute *kluster_native_route(RelOptInfo *rel, Relids outer);

/* The rows of a table that such a statement looks at, for one row of the tables `outer`. */
extern double kluster_native_rows(PlannerInfo *root, RelOptInfo *rel, Relids outer);

/* Does a native index give the whole order of the query in such a statement? */
extern bool kluster_has_native_order(RelOptInfo *rel);

/* For a join of partitions: the fdw_private of a path, with the columns of a partition instead of those of its table. */
extern List *kluster_route_for_child(PlannerInfo *root, List *private, RelOptInfo *child);

#endif
