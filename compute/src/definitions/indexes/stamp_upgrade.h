/*
 * stamp_upgrade.h: REINDEX (STAMPS) TABLE, which gives a table of an earlier version its stamps (table/row_stamps.h).
 *
 * The shard adds the columns under a short lock, and builds the index while others write, who need not know about it. Then the table is
 * locked again. So all transactions that have locked rows without the index have ended before the first one relies on it.
 *
 * It also builds the other indexes that row locks need: those which foreign keys await (table/compute_key.h).
 */
#ifndef KLUSTER_STAMP_UPGRADE_H
#define KLUSTER_STAMP_UPGRADE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

extern bool kluster_asks_for_stamps(const ReindexStmt *statement);

/* For the table and its partitions, which the statement has locked against other DDL. */
extern void kluster_upgrade_stamps(Oid relid, Node *statement, bool outermost);

#endif
