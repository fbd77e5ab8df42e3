/*
 * wait.c: waits for the socket of a connection, until a cancel, a deadline, a deadlock or a failover.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"
#include "utils/timestamp.h"

#include "base/wait_note.h"
#include "remote/connections/deadlock.h"
#include "remote/connections/wait.h"
#include "topology/freshness.h"
#include "topology/topology.h"

/* In ms; maximum time for one step of a cleanup after an error. */
#define CLEANUP_MILLISECONDS 5000

const KlusterLongWait *kluster_long_wait = NULL;

TimestampTz
kluster_cleanup_end(void)
{
	return TimestampTzPlusMilliseconds(GetCurrentTimestamp(), CLEANUP_MILLISECONDS);
}

/* Sets up wait_set for `events` on the socket. */
static void
prepare_wait_set(KlusterConnection *connection, int events)
{
	pgsocket socket = mysql_get_socket(connection->mysql);

	if (connection->wait_set != NULL && connection->wait_socket != socket)
	{
		FreeWaitEventSet(connection->wait_set);
		connection->wait_set = NULL;
	}
	if (connection->wait_set == NULL)
	{
		connection->wait_set = kluster_lasting_wait_set(3);
		AddWaitEventToSet(connection->wait_set, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
		if (IsUnderPostmaster)
			AddWaitEventToSet(connection->wait_set, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL, NULL);
		AddWaitEventToSet(connection->wait_set, events, socket, NULL, NULL);
		connection->wait_socket = socket;
	}
	else if (connection->wait_events != events)
		ModifyWaitEvent(connection->wait_set, IsUnderPostmaster ? 2 : 1, events, NULL);
	connection->wait_events = events;
}

void
kluster_await_socket(KlusterConnection *connection, long milliseconds)
{
	WaitEvent happened;

	prepare_wait_set(connection, WL_SOCKET_READABLE);
	(void) WaitEventSetWait(connection->wait_set, milliseconds, &happened, 1, PG_WAIT_EXTENSION);
	ResetLatch(MyLatch);
}

/* A long statement also keeps the watcher at work, which alone can tell it from a frozen replica. */
static bool
has_lost_replica(const KlusterConnection *connection)
{
	uint64 version = kluster_topology_version();
	const KlusterShard *shard = kluster_find_shard(kluster_topology(), connection->key.shard);

	if (shard == NULL || kluster_find_node(shard, connection->replica) == NULL)
		return true;
	(void) kluster_want_freshness(shard, kluster_clock());
	return kluster_freshness(connection->replica, version).state == KLUSTER_SILENT;
}

bool
kluster_has_moved(KlusterConnection *connection)
{
	const KlusterTopology *topology;
	const KlusterShard *shard;
	const char *host;
	uint16 port;

	if (connection->replica != 0)
		return has_lost_replica(connection);
	if (connection->key.purpose == KLUSTER_ANY || connection->version == kluster_topology_version())
		return false;
	topology = kluster_topology_if_set();
	if (topology == NULL)
		return false;
	shard = connection->key.purpose == KLUSTER_METADATA ? NULL
														: kluster_find_shard(topology, connection->key.shard);
	if (connection->key.purpose == KLUSTER_METADATA)
	{
		host = topology->metadata_host;
		port = topology->metadata_port;
	}
	else
	{
		host = shard == NULL || shard->primary == NULL ? NULL : shard->primary->host;
		port = host == NULL ? 0 : shard->primary->port;
	}
	return host != NULL && (strcmp(host, connection->host) != 0 || port != connection->port);
}

void
kluster_give_up(KlusterConnection *connection)
{
	kluster_drop(connection);
	connection->given_up = true;
}

/* What pg_stat_activity shows. `since`: when the wait was first found to be long; 0: not yet. */
static uint32
event_of_long_wait(const KlusterConnection *connection, TimestampTz *since)
{
	if (connection->key.purpose != KLUSTER_DATA && connection->waits_since == 0)
		return PG_WAIT_EXTENSION;
	if (*since == 0)
		*since = GetCurrentTimestamp();
	if (TimestampDifferenceExceeds(*since, GetCurrentTimestamp(), KLUSTER_LOOK_MILLISECONDS) &&
		kluster_note_long_statement(connection->key.shard, *since))
		return PG_WAIT_LOCK | LOCKTAG_TRANSACTION;
	return PG_WAIT_EXTENSION;
}

#define MOST_OMITTED_LOOKS 16

/* A slow look has met an overloaded shard, and may have cost it a login. Each one in a row doubles the looks that this wait then omits. */
typedef struct Looks
{
	int pause;
	int to_omit;
} Looks;

static void
look_meanwhile(const KlusterConnection *connection, Looks *looks)
{
	const KlusterLongWait *wait = kluster_long_wait;
	TimestampTz begun = GetCurrentTimestamp();

	if (wait == NULL || wait->connection != connection || connection->sending || connection->stream != NULL)
		return;
	if (looks->to_omit > 0)
	{
		looks->to_omit--;
		return;
	}
	/* It waits too. */
	kluster_long_wait = NULL;
	wait->look(wait);
	kluster_long_wait = wait;
	looks->pause = TimestampDifferenceExceeds(begun, GetCurrentTimestamp(), KLUSTER_LOOK_MILLISECONDS)
					   ? Min(Max(looks->pause * 2, 1), MOST_OMITTED_LOOKS)
					   : 0;
	looks->to_omit = looks->pause;
}

int
kluster_wait(KlusterConnection *connection, int wishes, TimestampTz until)
{
	TimestampTz long_since = connection->waits_since;
	Looks looks = {0, 0};
	int events = 0;

	if (wishes & (MYSQL_WAIT_READ | MYSQL_WAIT_EXCEPT))
		events |= WL_SOCKET_READABLE;
	if (wishes & MYSQL_WAIT_WRITE)
		events |= WL_SOCKET_WRITEABLE;
	if (connection->patience > 0)
	{
		TimestampTz end = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), connection->patience);

		until = until == 0 ? end : Min(until, end);
	}
	for (bool has_waited = false;; has_waited = true)
	{
		WaitEvent happened;
		bool moved;
		uint32 shown = PG_WAIT_EXTENSION;
		long timeout = KLUSTER_LOOK_MILLISECONDS;

		CHECK_FOR_INTERRUPTS();
		/* Waits with a deadline belong to cleanups, which must not fail. */
		if (has_waited && until == 0 && !kluster_check_deadlock(connection))
			return MYSQL_WAIT_TIMEOUT;
		if (until != 0)
			timeout = Min(timeout, TimestampDifferenceMilliseconds(GetCurrentTimestamp(), until));
		else if (has_waited || long_since != 0)
			shown = event_of_long_wait(connection, &long_since);
		/* Data that has already arrived is still used. */
		moved = kluster_has_moved(connection);
		if (moved)
			timeout = 0;
		prepare_wait_set(connection, events);
		if (WaitEventSetWait(connection->wait_set, timeout, &happened, 1, shown) == 0)
		{
			if (timeout > 0 && until == 0)
				look_meanwhile(connection, &looks);
			if (timeout > 0)
				continue;
			connection->given_up = moved;
			return MYSQL_WAIT_TIMEOUT;
		}
		if (happened.events & WL_LATCH_SET)
			ResetLatch(MyLatch);
		if (happened.events & (WL_SOCKET_READABLE | WL_SOCKET_WRITEABLE))
			return ((happened.events & WL_SOCKET_READABLE) ? wishes & (MYSQL_WAIT_READ | MYSQL_WAIT_EXCEPT)
														   : 0) |
				   ((happened.events & WL_SOCKET_WRITEABLE) ? MYSQL_WAIT_WRITE : 0);
	}
}
