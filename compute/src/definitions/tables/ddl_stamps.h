/*
 * ddl_stamps.h: decides which tables have stamps (table/row_stamps.h).
 *
 * A new table gets what fits. A table loses what is in the way of its own columns or indexes.
 */
#ifndef KLUSTER_DDL_STAMPS_H
#define KLUSTER_DDL_STAMPS_H

#include "postgres.h"

/* Decides for the tables that the statement has changed so far. Call it before their shards are changed; it can be repeated. */
extern void kluster_review_stamps(void);

/* Call it at the end of a statement. The decisions go into its entry of the log, or come from there. */
extern void kluster_share_stamps(void);

/* For a new statement, or after a rollback of all that it has done. */
extern void kluster_forget_stamps(void);

#endif
