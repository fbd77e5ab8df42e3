/*
 * ddl_restored.h: definitions that were restored from another cluster.
 *
 * These definitions contain shard numbers of the other cluster: WITH (shard = 2). So the text of each entry
 * begins with a setting that maps them to the shards of this cluster (ddl_entry.h). shards=2:4,3:5 means that
 * shard 2 is shard 4 here.
 *
 * Every entry has the complete mapping. So any compute node can apply it at any time, also after an
 * interruption, and later definitions are not affected. An older library does not know this setting and
 * stops, instead of using the wrong shard.
 *
 * The rows exist before the log is applied, but the tables get their final names, columns and constraints
 * only with the log. So clients must wait from the first restored entry until everything is applied.
 */
#ifndef KLUSTER_DDL_RESTORED_H
#define KLUSTER_DDL_RESTORED_H

#include "postgres.h"

#include "nodes/nodes.h"

#include "definitions/log/ddl_store.h"

/* Name of the setting; always the first one. */
#define KLUSTER_RESTORED_SHARDS "shards"

/* The note (ddl_session.h) of an entry that a standby has got from its primary cluster, where it had all its effects. */
#define KLUSTER_FOLLOWED_NOTE "followed"

extern bool kluster_is_restored(const KlusterLoggedEntry *entry);

/*
 * Sets the mapping for the entry that is being applied; NULL for entries of this cluster. The text is not
 * copied.
 */
extern void kluster_set_restored_shards(const char *numbers);

/*
 * The shard of this cluster for a shard number in the entry. Returns the same number for entries of this
 * cluster, and for 0.
 */
extern uint32 kluster_restored_shard(uint32 shard);

/* Replaces the shard numbers in a parsed statement. */
extern void kluster_renumber_shards(Node *statement);

#endif
