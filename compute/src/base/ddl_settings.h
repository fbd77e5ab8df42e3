/*
 * ddl_settings.h: configuration parameters for schema changes and sequences.
 */
#ifndef KLUSTER_DDL_SETTINGS_H
#define KLUSTER_DDL_SETTINGS_H

#include "postgres.h"

/*
 * Executes schema changes only on this compute node, without shards and without the definitions log. Used by
 * the manager.
 */
extern bool kluster_local_ddl;

/*
 * Commits the rows that a transaction has written when it then changes a table on the same shard; otherwise
 * refuses the change.
 */
extern bool kluster_autocommit_before_ddl;

/* Default shard for new tables; 0: the one with the other tables. Partitions are distributed. */
extern int kluster_default_shard;

/* Default for distribute_by. It does not follow the number of shards, so that earlier and later tables are partitioned alike. */
extern int kluster_partitions;
#define KLUSTER_MOST_PARTITIONS 1024

/* See definitions/distribution/test_mode.h. */
enum
{
	KLUSTER_NO_TEST_KEY,
	KLUSTER_FIRST_COLUMN,
	KLUSTER_LAST_COLUMN
};
extern int kluster_test_key;

/* In seconds; how long a schema change waits for other schema changes and for locks on the shards. */
extern int kluster_ddl_lock_timeout;

/* In ms; how long a schema change waits until the other compute nodes have applied it. */
extern int kluster_ddl_follow_timeout;

/* In ms; between checks of the metadata server while this compute node is not woken (wakeup.h). */
extern int kluster_ddl_poll_interval;

/* In seconds; how long a new client waits while this compute node applies the definitions log. */
extern int kluster_admission_timeout;

/* Number of sequence values that a compute node reserves at a time. */
extern int kluster_sequence_block;

/* Can owners of tables move them to other shards? */
extern bool kluster_allow_moves;
extern int kluster_small_table_rows;

/* See types/special_value.h. */
extern bool kluster_special_values;

/* See definitions/tables/long_build.h. Negative: no build is long. */
extern int kluster_long_build_rows;

/* See definitions/rewrite/rewrite_online.h. */
extern bool kluster_online_rewrites;
extern bool kluster_online_rewrites_only;

/*
 * In ms; for a manager to start the job of a rewrite, and for its agent to begin. The default outlasts an election on busy machines: the wait
 * holds up no reader or writer, but giving up locks them out for the whole copy.
 */
extern int kluster_rewrite_job_timeout;

/* See definitions/write_gate/write_gate.h. Empty: none. */
extern char *kluster_write_pass;

/* Defines the parameters; called once when the module is loaded. */
extern void kluster_define_ddl_settings(void);

#endif
