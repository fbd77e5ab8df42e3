/*
 * exported_snapshot.h: pg_export_snapshot() and SET TRANSACTION SNAPSHOT.
 *
 * MySQL cannot give a snapshot to another session. But a new snapshot has the same rows while nothing has been committed. So the
 * exporter publishes which transactions the shards had before its snapshots. The importer takes its own ones, and fails unless the
 * shards have no others afterwards.
 */
#ifndef KLUSTER_EXPORTED_SNAPSHOT_H
#define KLUSTER_EXPORTED_SNAPSHOT_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* The name if the statement is SET TRANSACTION SNAPSHOT; otherwise NULL. */
extern const char *kluster_imported_snapshot(const Node *statement);

/* After PostgreSQL has imported its own part. */
extern void kluster_import_snapshot(const char *name);

#endif
