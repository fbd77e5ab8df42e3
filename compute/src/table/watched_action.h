/*
 * watched_action.h: actions of a shard's foreign keys that the compute node runs nevertheless.
 *
 * A shard fires no triggers for the rows that its CASCADE or SET NULL changes, computes none of their index columns, and stops
 * after 15 levels. An action is watched if it can lead to a table with triggers or rules for such a change, can set a source of an
 * index column, can go deeper, or if its order could be observed (action_order.h). The change that causes it is
 * sent without MySQL's checks, and all foreign keys of its table are enforced like compute keys (compute_key.h). The same
 * holds for the changes of the actions that follow, because the shard would stumble over rows whose action is still to come.
 *
 * Nothing is stored, and the shard keeps its keys. So this holds for triggers of any age, and ends with the last of them.
 */
#ifndef KLUSTER_WATCHED_ACTION_H
#define KLUSTER_WATCHED_ACTION_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* True while the actions for a change that was sent without checks are running. */
extern bool kluster_in_watched_action;

/*
 * Must all actions be watched? The binary log of MySQL 8.4 lacks the rows that they change. The answer may only change with the
 * foreign server.
 */
extern bool (*kluster_watches_all_actions)(void);

/* Can a DELETE or UPDATE of the table cause a watched action, or is it a part of one? `is_observed`: its own
 * statement could see the actions too early (kluster_observes_actions). */
extern bool kluster_is_watched(Oid relid, CmdType command, bool is_observed);

/* The keys that the compute node enforces for such a change: those that refer to the table, and its own. */
extern List *kluster_all_keys_to(Oid relid);
extern List *kluster_all_keys_from(Oid relid);

/* The tables that the shard's actions can change with this one. Valid until the next call of a function here. */
extern const List *kluster_acted_on(Oid relid, CmdType command);

/*
 * The other tables whose changes can let the shard itself set one of these columns. Their writers do not lock this table, so whoever
 * fills a new index column must keep them out too. Call it before the index has its columns, which makes such actions watched.
 */
extern List *kluster_acting_on(Oid relid, const Bitmapset *columns);

/* Ends the plan when the answer of kluster_is_watched() may have changed. */
extern void kluster_depend_on_actions(PlannerInfo *root, Oid relid, CmdType command);

/* Does the compute node need the rows that a DELETE removes, to enforce a foreign key? */
extern bool kluster_needs_deleted_rows(Oid relid, bool is_observed);

/* The same for an UPDATE of these attribute numbers. */
extern bool kluster_needs_updated_rows(Oid relid, const Bitmapset *columns, bool is_observed);

#endif
