/*
 * shown_list.h: a statement does not see the rows of the catalogs that exist only for the parts of a distributed table, unless it asks
 * for them (list_wish.h). Nor does a list have the tables of the extension.
 */
#ifndef KLUSTER_SHOWN_LIST_H
#define KLUSTER_SHOWN_LIST_H

#include "postgres.h"

#include "table/shown/list_wish.h"

/* Is it a catalog of which a statement may see fewer rows, even if it reads no other one? */
extern bool kluster_has_unlisted_rows(const RangeTblEntry *entry);

/* Before planning: filters the catalogs in the query and its subqueries. */
extern void kluster_hide_unlisted_rows(Query *query, const KlusterListWish *wish);

/* Does this session see a distributed table as the partitioned table that it is to PostgreSQL? */
extern bool kluster_shows_parts(void);

#endif
