/*
 * ctid_range.h: tools read a table in ranges of pages, such as `ctid BETWEEN '(0,0)' AND '(1000,0)'`. Ranges that cover it must
 * return each row once, and together cost about one scan.
 */
#ifndef KLUSTER_CTID_RANGE_H
#define KLUSTER_CTID_RANGE_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/*
 * Rows with a primary key have no ctid. For such bounds they all count as being in the first page, so the other ranges need no shard. A
 * statement that updates or deletes would reach more rows than it means, and keeps its refusal (system_column.h).
 */
extern void kluster_place_rows_in_first_page(Query *query);

/* For a table with row numbers: further conditions by which its shard reads only the pages that these conditions touch. */
extern List *kluster_row_number_bounds(PlannerInfo *root, RelOptInfo *rel, const List *conditions);

#endif
