/*
 * route.c: the replica of this session on each shard (see route.h).
 */
#include "postgres.h"

#include "utils/hsearch.h"

#include "remote/connections/connect.h"
#include "remote/connections/settle.h"
#include "remote/connections/wait.h"
#include "remote/replicas/choice.h"
#include "remote/replicas/permission.h"
#include "remote/replicas/route.h"

/* A replica can fail a session although it answers the watcher, for example without a free connection. */
#define AVOIDED_FOR (5 * KLUSTER_SECOND)

typedef struct Route
{
	uint32 shard;		/* key */
	uint32 replica;		/* 0: none */
	bool has_read;		/* from it */
	int64 left_at;		/* when it left the last replica that it has read from */
	uint64 transaction; /* which has chosen the replica ... */
	bool is_on_primary; /* ... and cannot use it any more */
} Route;

static HTAB *routes = NULL;
static uint64 transaction = 1;
static bool has_routed = false;

static Route *
route_of(uint32 shard)
{
	HASHCTL layout = {.keysize = sizeof(uint32), .entrysize = sizeof(Route)};
	Route *route;
	bool found;

	if (routes == NULL)
		routes = hash_create("kluster replica routes", 16, &layout, HASH_ELEM | HASH_BLOBS);
	route = hash_search(routes, &shard, HASH_ENTER, &found);
	if (!found)
		*route = (Route){.shard = shard};
	return route;
}

static void
choose(Route *route, KlusterChoice *choice, KlusterConnection *connection)
{
	const KlusterNode *node = kluster_choose_node(choice, route->replica);
	uint32 replica = node->primary ? 0 : node->id;

	/* The next replica must have what this one may have shown. */
	if (replica != route->replica && route->has_read)
	{
		route->left_at = choice->now;
		route->has_read = false;
		choice->needed = Max(choice->needed, route->left_at);
	}
	route->replica = replica;
	kluster_lead_to_replica(connection, replica);
}

static bool
can_serve(const Route *route, const KlusterChoice *choice, const KlusterConnection *connection)
{
	const KlusterNode *node = kluster_find_node(choice->shard, route->replica);

	return node != NULL && !node->primary && connection->replica == node->id &&
		   kluster_objection(choice, node) == NULL;
}

KlusterConnection *
kluster_replica_connection(uint32 shard)
{
	Route *route = route_of(shard);
	KlusterConnection *connection = kluster_cached_connection(KLUSTER_REPLICA, shard);
	bool is_first = route->transaction != transaction;
	KlusterChoice choice;
	bool has_replicas = kluster_begin_choice(&choice, shard, route->left_at) &&
						(!is_first || kluster_await_measurement(&choice));

	has_routed = true;
	route->transaction = transaction;
	route->is_on_primary = !has_replicas || (route->is_on_primary && !is_first);
	if (!has_replicas)
		return NULL;
	choice.avoided = choice.now - connection->failed_at < AVOIDED_FOR ? connection->failed_replica : 0;
	if (is_first)
		choose(route, &choice, connection);
	route->is_on_primary = route->is_on_primary || !can_serve(route, &choice, connection);
	kluster_count_read(route->is_on_primary ? choice.shard->primary->id : route->replica);
	if (route->is_on_primary)
		return NULL;
	route->has_read = true;
	return kluster_reach(KLUSTER_REPLICA, shard);
}

static void
release(KlusterConnection *connection, void *argument)
{
	if (connection->key.purpose != KLUSTER_REPLICA)
		return;
	/* A primary has room for one connection of each session. */
	if (connection->replica == 0)
		kluster_drop(connection);
	/* A statement with unread rows keeps the replica from applying DDL. */
	else if (connection->in_reply)
		kluster_settle(connection, kluster_cleanup_end());
}

void
kluster_end_replica_reads(void)
{
	kluster_reset_permission();
	if (!has_routed)
		return;
	has_routed = false;
	transaction++;
	kluster_each_connection(release, NULL);
}
