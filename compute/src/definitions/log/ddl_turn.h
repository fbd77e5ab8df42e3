/*
 * ddl_turn.h: how transactions with DDL run at the same time.
 *
 * The other compute nodes apply them in the order of their commits, and must get the same result. Three rules ensure this:
 *
 * - A statement locks its tables, and the names that it defines, in the whole cluster (statements/ddl_claim.c). Then it catches
 *   up with the log.
 * - It locks the objects on which its result depends, on its own node (statements/ddl_dependencies.c). If another node drops one
 *   of them meanwhile, the applier waits for this transaction, whose next attempt to catch up fails with 40001.
 * - A statement that changes who may do what, or that concerns all objects of some kind, has a scope: it waits for all other
 *   DDL of its database or of the cluster.
 */
#ifndef KLUSTER_DDL_TURN_H
#define KLUSTER_DDL_TURN_H

#include "postgres.h"

#include "cluster/locks/lock.h"

extern KlusterLock *kluster_cluster_scope(void);
extern KlusterLock *kluster_database_scope(const char *database);

/* The locks that a statement with this scope (NULL: none) takes first. */
extern List *kluster_scope_locks(KlusterLock *scope);

/* Locks on names. Roles and databases belong to no database. */
extern KlusterLock *kluster_relation_name_lock(Oid schema, const char *name);
extern KlusterLock *kluster_object_name_lock(const char *name, bool is_shared);

/* Waits until this compute node has applied the whole log, and returns its last entry. */
extern uint64 kluster_catch_up(void);

/* Waits until the other compute nodes have applied an entry, so that e.g. an INSERT there finds the new table. */
extern void kluster_await_others(uint64 id);

#endif
