/*
 * content.h: all statistics of a table, as they go from one compute node to the others.
 *
 * Each part names its subject: a column, an expression of an index, or a statistics object, with its types. A node skips the parts whose
 * subjects it does not have. The caller holds ShareUpdateExclusiveLock on the table.
 */
#ifndef KLUSTER_CONTENT_H
#define KLUSTER_CONTENT_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/relcache.h"

extern StringInfo kluster_export_statistics(Relation table, bool is_automatic);

/* Raises an error for values or names that this node cannot read. `only_missing`: takes only the columns that have no statistics here. */
extern void kluster_import_statistics(Relation table, StringInfo content, bool only_missing);

/* Does a column or an expression of an index have no statistics? */
extern bool kluster_has_unanalyzed_index(Relation table);

#endif
