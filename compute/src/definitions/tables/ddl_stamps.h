/*
 * ddl_stamps.h: decides which tables have stamps (table/row_stamps.h).
 *
 * A new table gets what fits. A table loses what is in the way of its own columns or indexes.
 */
#ifndef KLUSTER_DDL_STAMPS_H
#define KLUSTER_DDL_STAMPS_H

#include "postgres.h"

#include "table/table_shape.h"

/* Do all compute nodes maintain them? */
extern bool kluster_may_add_stamps(void);

/* What a new table with this shape gets. */
extern KlusterStamps kluster_possible_stamps(const KlusterTableShape *shape);

/* Changes the catalogs for a locked table: on this compute node now, and on the others with the entry. */
extern void kluster_decide_stamps(Oid relid, KlusterStamps stamps);

/* Decides for the tables that the statement has changed so far, after their layouts (ddl_layout.h). Call it before their shards are changed; it can be repeated. */
extern void kluster_review_stamps(void);

/* Call it at the end of a statement. The decisions go into its entry of the log, or come from there. */
extern void kluster_share_stamps(void);

/* For a new statement, or after a rollback of all that it has done. */
extern void kluster_forget_stamps(void);

#endif
