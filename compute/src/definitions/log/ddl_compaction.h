/*
 * ddl_compaction.h: a log whose beginning the manager has replaced by the items of a snapshot (docs/internals/definitions.md).
 *
 * They are ordinary entries with a mark, and are executed like a snapshot. The mark is in a column that no statement of a user
 * can fill. Before that, an agent tries the snapshot on an empty server in single-user mode.
 */
#ifndef KLUSTER_DDL_COMPACTION_H
#define KLUSTER_DDL_COMPACTION_H

#include "postgres.h"

#include "definitions/log/ddl_store.h"

/* A setting of these entries, at which earlier versions stop. */
#define KLUSTER_COMPACTED "compacted_log_needs_newer_extension"

/* Can this compute node apply the entry next? If not, the failure is recorded. Call it outside of a transaction. */
extern bool kluster_may_continue_with(const KlusterLoggedEntry *entry);

#endif
