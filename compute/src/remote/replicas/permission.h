/*
 * permission.h: whether the transaction of this session may read from replicas, and what they must have for it.
 *
 * After a transaction has begun to change or lock anything, it reads from primaries, also on other shards. Its triggers, constraints
 * and later queries may rely on these locks.
 */
#ifndef KLUSTER_PERMISSION_H
#define KLUSTER_PERMISSION_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "remote/connections/state.h"

typedef enum KlusterReadFrom
{
	KLUSTER_FROM_PRIMARY,
	KLUSTER_FROM_REPLICAS,
	KLUSTER_FROM_ANY
} KlusterReadFrom;

extern int kluster_read_from;

/* In ms. */
extern int kluster_max_replica_lag;

extern bool kluster_may_use_replicas(void);

/* These keep the rest of the transaction on the primaries: always, or unless the statement only reads. */
extern void kluster_keep_to_primaries(void);
extern void kluster_permit_query(const QueryDesc *query);
extern void kluster_permit_utility(const Node *statement);

/* At the end of a transaction. */
extern void kluster_reset_permission(void);

/* Call it before the client learns the outcome of a branch that has written. It must have ended, or be prepared. Never fails. */
extern void kluster_note_own_write(KlusterConnection *branch);

/* A replica has the writes that this session must see if it is fresher than this time (topology/freshness.h). */
extern int64 kluster_own_writes_at(uint32 shard);

/* Tells how the client is connected. Poolers use the Unix socket. */
extern void kluster_note_client(bool is_on_socket);

/* Defines the parameters; called once when the module is loaded. */
extern void kluster_define_replica_settings(void);

#endif
