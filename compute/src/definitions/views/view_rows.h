/*
 * view_rows.h: gives a materialized view the same rows on all compute nodes.
 *
 * Each compute node has its own copy, but only the client's runs the query. Its result gets a random number, its content, which the
 * entry of the log names. The transaction stores the rows in the mirrored table kluster.view_rows and deletes the former ones. So
 * backups, restores and new shards have them like any rows. The table kluster.view_contents of each compute node tells which view
 * has which content.
 *
 * A compute node that applies the entry loads the rows (view_load.h). If they are gone, a later entry replaces or drops them.
 */
#ifndef KLUSTER_VIEW_ROWS_H
#define KLUSTER_VIEW_ROWS_H

#include "postgres.h"

#include "nodes/nodes.h"

#include "definitions/log/ddl_work.h"

#define KLUSTER_VIEW_ROWS "view_rows"

/* Is it CREATE or REFRESH of a materialized view? */
extern bool kluster_fills_view(const Node *statement);

/* Creates kluster.view_rows, if this database has none yet, with entries of its own in the log. */
extern void kluster_provide_view_rows(void);

/* After a view was filled or emptied: keeps its rows until the commit, and names them in the entry. */
extern void kluster_keep_view_rows(Oid view, KlusterLogEntry *entry);

/* Takes the content of a view from the entry that is being applied. Entries of earlier versions name none. */
extern void kluster_follow_view_content(Oid view);

/* 0: none, because the view is not populated, or because each compute node has filled it itself. */
extern int64 kluster_view_content(Oid view);

/* Call it before any relation is dropped. */
extern void kluster_note_dropped_view(Oid relid);

/* Before the commit: stores the new contents on the shards, and deletes those that no view has any more. */
extern void kluster_store_view_rows(void);

#endif
