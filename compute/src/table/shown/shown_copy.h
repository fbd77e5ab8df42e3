/*
 * shown_copy.h: hides the copies of foreign keys and triggers that exist only for the parts of a distributed table.
 * Object mappers would take them for further keys, to tables that are in no list.
 */
#ifndef KLUSTER_SHOWN_COPY_H
#define KLUSTER_SHOWN_COPY_H

#include "postgres.h"

#include "table/shown/list_wish.h"

/* Is it a catalog with such rows? */
extern bool kluster_has_copies_for_parts(const RangeTblEntry *entry);

/* For one level of a query. `function`: kluster.listed_kind(). */
extern void kluster_hide_copies_for_parts(Query *query, const KlusterListWish *wish, Oid function);

#endif
