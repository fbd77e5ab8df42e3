/*
 * topology.h: the addresses of the cluster's shards.
 *
 * The manager sends the topology with kluster.set_topology() in database `postgres`. It is published in
 * shared memory. So every backend sees a change before its next statement, at the cost of one read.
 */
#ifndef KLUSTER_TOPOLOGY_H
#define KLUSTER_TOPOLOGY_H

#include "postgres.h"

typedef struct KlusterNode
{
	uint32 id;
	char *host;
	uint16 port;
	bool primary;
	int16 weight; /* ro_weight */
} KlusterNode;

typedef struct KlusterShard
{
	uint32 id;
	char *name;
	bool mirrors_only; /* being added or removed: only mirrored tables (mirrors.h) */
	bool has_weights;  /* one of its nodes has a positive one */
	int node_count;
	KlusterNode *nodes;
	KlusterNode *primary; /* NULL: none at the moment */
} KlusterShard;

/* A compute node of the cluster. */
typedef struct KlusterComp
{
	uint32 id;
	char *name;
	char *host;
	uint16 port;
} KlusterComp;

/* A machine whose database servers can prove their identity. */
typedef struct KlusterCertificate
{
	char *host;
	uint64 until; /* in seconds since 1970 */
} KlusterCertificate;

/* What the cluster refuses (closure.h). */
typedef enum KlusterRefusal
{
	KLUSTER_OPEN,
	KLUSTER_NO_WRITES,
	KLUSTER_NO_QUERIES /* ... and no writes */
} KlusterRefusal;

typedef struct KlusterTopology
{
	uint64 generation;
	uint32 cluster_id;
	char *cluster_name;
	uint32 comp_id; /* this compute node */
	char *comp_name;

	KlusterRefusal refuses;
	char *reason; /* for errors; both are NULL while it is open */
	char *hint;

	/* The account for the shards. */
	char *user;
	char *password;

	/* The metadata server; host is NULL if the cluster has none. */
	char *metadata_host;
	uint16 metadata_port;
	char *metadata_user;
	char *metadata_password;
	char *metadata_database;

	int shard_count;
	KlusterShard *shards; /* ordered by id */
	int comp_count;
	KlusterComp *comps;
	int certificate_count;
	KlusterCertificate *certificates;
} KlusterTopology;

/*
 * The current topology. It stays valid until the client's next message, even if a later call returns a newer one.
 * Waits for the loading worker while the server starts. Raises an error if no topology was ever set.
 */
extern const KlusterTopology *kluster_topology(void);

/* A background process has no messages. It calls this between its rounds, when it uses no topology. */
extern void kluster_free_old_topologies(void);

/* The same, but returns NULL if there is none. */
extern const KlusterTopology *kluster_topology_if_set(void);

/* The shard of that id, or NULL. */
extern const KlusterShard *kluster_find_shard(const KlusterTopology *topology, uint32 id);

/* The node of that id, or NULL. */
extern const KlusterNode *kluster_find_node(const KlusterShard *shard, uint32 id);

/* Is this the address of the machine on which this compute node runs? */
extern bool kluster_is_own_machine(const KlusterTopology *topology, const char *host);

/*
 * Must servers at this address prove their identity? An expired certificate is not checked, so that it never makes
 * a shard unreachable.
 */
extern bool kluster_is_certified(const KlusterTopology *topology, const char *host);

/*
 * A number that increases with every publication. It shows in one read of shared memory whether data from an
 * older topology is still valid.
 */
extern uint64 kluster_topology_version(void);

/* Waits until the version differs from `seen`; false after the timeout in ms. */
extern bool kluster_await_topology(uint64 seen, long milliseconds);

/* `refuses` of the newest topology. Never waits or fails; KLUSTER_OPEN while the server starts. */
extern KlusterRefusal kluster_published_refusal(void);

/* Has this transaction set a topology that opens the closed cluster? */
extern bool kluster_opens_cluster(void);

/* At the end of a transaction: publishes the topology that it has set, or discards it. */
extern void kluster_end_topology_change(bool committed);

/* Requests shared memory and starts the loading worker; called once when the module is loaded. */
extern void kluster_topology_init(void);

#endif
