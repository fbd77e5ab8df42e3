/*
 * settings.h: the configuration parameters `kluster.*`.
 */
#ifndef KLUSTER_SETTINGS_H
#define KLUSTER_SETTINGS_H

/* Maximum number of rows in one INSERT. */
extern int kluster_batch_size;

/* Off for programs that repeat the changes of another database. A session cannot change it, so all its connections agree. */
extern bool kluster_foreign_key_checks;

/* own_changes.h */
extern bool kluster_allow_own_changes;

/* Which queries in READ COMMITTED read from snapshots that are taken together? */
typedef enum KlusterConsistency
{
	KLUSTER_CONSISTENT_OFF,
	KLUSTER_CONSISTENT_AUTO, /* those that read several shards */
	KLUSTER_CONSISTENT_ON	 /* also those that read one shard several times */
} KlusterConsistency;

extern int kluster_consistent_reads;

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
