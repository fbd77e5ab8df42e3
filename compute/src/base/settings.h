/*
 * settings.h: the configuration parameters `kluster.*`.
 */
#ifndef KLUSTER_SETTINGS_H
#define KLUSTER_SETTINGS_H

/* Maximum number of rows in one INSERT. */
extern int kluster_batch_size;

/* own_changes.h */
extern bool kluster_allow_own_changes;

/* Do queries see each transaction on all of its shards or on none? */
extern bool kluster_consistent_reads;

/* In seconds; timeout for connections to storage nodes. */
extern int kluster_connect_timeout;

/* In seconds; how long a statement waits for a new topology when its shard has no writable primary. */
extern int kluster_failover_timeout;

/*
 * PEM file with the authority that signs the certificates of shards and the metadata server; empty: none. The
 * agent sets it.
 */
extern char *kluster_authority_file;

/* Defines the parameters; called once when the module is loaded. */
extern void kluster_define_settings(void);

#endif
