/*
 * action_order.h: can anything tell in which order the foreign keys of a change act and check?
 *
 * PostgreSQL goes level by level after the statement, among the AFTER triggers. A shard follows each row to its last level at once.
 */
#ifndef KLUSTER_ACTION_ORDER_H
#define KLUSTER_ACTION_ORDER_H

#include "postgres.h"

#include "nodes/nodes.h"
#include "nodes/pg_list.h"

#include "table/foreign_key_entry.h"

typedef struct KlusterTableChange
{
	Oid relid;
	CmdType command;
} KlusterTableChange;

/* What the action of a key does to its table; CMD_NOTHING: it only checks. */
extern KlusterTableChange kluster_caused_by(const KlusterForeignKeyEntry *key, CmdType command);

/* By a trigger or a rule. */
extern bool kluster_is_noticed(KlusterTableChange change);

/* Follows the keys of shards and of compute nodes alike. Adds the tables on whose definitions the answer depends to `seen`. */
extern bool kluster_order_matters(KlusterTableChange change, List **seen);

#endif
