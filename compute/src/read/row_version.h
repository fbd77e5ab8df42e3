/*
 * row_version.h: refuses currtid2(), which follows the versions of a row in PostgreSQL's own storage. For a table on a
 * shard PostgreSQL would raise an internal error.
 */
#ifndef KLUSTER_ROW_VERSION_H
#define KLUSTER_ROW_VERSION_H

/* Called once when the module is loaded. */
extern void kluster_row_version_init(void);

#endif
