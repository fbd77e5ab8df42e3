/*
 * ddl_subscription.h: subscriptions cannot write to sharded tables, because PostgreSQL applies their changes only to its own storage.
 */
#ifndef KLUSTER_DDL_SUBSCRIPTION_H
#define KLUSTER_DDL_SUBSCRIPTION_H

#include "postgres.h"

#include "definitions/statements/ddl_call.h"

/* Is it CREATE or ALTER SUBSCRIPTION? */
extern bool kluster_is_subscription(Node *statement);

/* Lets PostgreSQL execute such a statement, and refuses it if it adds a table whose rows are on shards. */
extern void kluster_define_subscription(const KlusterCall *call);

/* Refuses DDL of the cluster that gives a partition to a table of a subscription. */
extern void kluster_refuse_subscribed_partition(Node *statement);

#endif
