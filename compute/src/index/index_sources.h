/*
 * index_sources.h: the columns of a table on which its index columns depend, for those who must not lock the table.
 */
#ifndef KLUSTER_INDEX_SOURCES_H
#define KLUSTER_INDEX_SOURCES_H

#include "postgres.h"

#include "access/attnum.h"

/* Is one of these attribute numbers a source of an index column (index_column.h)? */
extern bool kluster_has_index_source(Oid relid, const AttrNumber *columns, int count);

#endif
