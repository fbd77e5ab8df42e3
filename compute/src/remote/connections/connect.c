/*
 * connect.c: opens connections to the servers of the current topology.
 */
#include "postgres.h"

#include <mysqld_error.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>

#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/assertion.h"
#include "base/caught.h"
#include "base/settings.h"
#include "remote/connections/connect.h"
#include "remote/connections/failure.h"
#include "remote/connections/fence.h"
#include "remote/connections/tls.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "topology/freshness.h"
#include "topology/topology.h"

/*
 * Settings of every session, so that no default of a server changes a result. quote.c relies on
 * NO_BACKSLASH_ESCAPES. Because of time_zone, timestamptz values are sent as UTC. Limits are only raised.
 * To push a condition into a derived table, MySQL prints expressions with backslashes and parses them again, which changes literals.
 * A shard waits to write while the client of a cursor pauses, so this may take as long as an idle session.
 */
#define SESSION_SETTINGS                                                                                           \
	"SET SESSION time_zone = '+00:00', sql_mode = '" KLUSTER_STRICT_MODE "',"                                      \
	" transaction_isolation = 'READ-COMMITTED', autocommit = 1,"                                                   \
	" completion_type = 'NO_CHAIN', optimizer_switch = 'derived_condition_pushdown=off,use_invisible_indexes=on'," \
	" sql_select_limit = 18446744073709551615, max_join_size = 18446744073709551615,"                              \
	" sql_big_selects = 1, sql_safe_updates = 0, sql_auto_is_null = 0, max_execution_time = 0,"                    \
	" foreign_key_checks = 1, unique_checks = 1, auto_increment_increment = 1, auto_increment_offset = 1,"         \
	" div_precision_increment = 4, windowing_use_high_precision = 1, default_week_format = 0,"                     \
	" lc_messages = 'en_US', lc_time_names = 'en_US', sql_quote_show_create = 1, old_alter_table = 0,"             \
	" default_storage_engine = 'InnoDB', default_tmp_storage_engine = 'InnoDB',"                                   \
	" group_concat_max_len = 16777216, max_sort_length = CAST(GREATEST(@@max_sort_length, 1024) AS UNSIGNED),"     \
	" cte_max_recursion_depth = CAST(GREATEST(@@cte_max_recursion_depth, 1000) AS UNSIGNED),"                      \
	" wait_timeout = CAST(GREATEST(@@wait_timeout, 28800) AS UNSIGNED),"                                           \
	" net_read_timeout = CAST(GREATEST(@@net_read_timeout, 30) AS UNSIGNED),"                                      \
	" net_write_timeout = CAST(GREATEST(@@net_write_timeout, 28800) AS UNSIGNED);"                                 \
	" SET NAMES utf8mb4 COLLATE utf8mb4_0900_bin"

/* The prepared statements of one connection. A quarter of those that the server allows is left to other programs. */
#define STATEMENT_ROOM "SELECT @@max_prepared_stmt_count * 3 DIV (4 * @@max_connections)"

/* On a replica, a read would otherwise wait behind DDL that the applier cannot begin. The primary serves it instead. */
#define REPLICA_SETTINGS "; SET SESSION lock_wait_timeout = 1"

/* In seconds; the most for connecting to a replica. */
#define REPLICA_SECONDS 2

/* In ms, between attempts to connect; a new topology ends the pause. */
#define RETRY_MILLISECONDS 200

static uint64 connections_made = 0;

static void
set_text(char **target, const char *text)
{
	if (*target != NULL && strcmp(*target, text) == 0)
		return;
	if (*target != NULL)
		pfree(*target);
	*target = MemoryContextStrdup(TopMemoryContext, text);
}

/* Sets the server of a connection; closes a connection to another one. */
static void
lead_to(KlusterConnection *connection, const char *what, const char *host, uint16 port, const char *user,
		const char *password)
{
	if (connection->mysql != NULL &&
		(strcmp(connection->host, host) != 0 || connection->port != port ||
		 strcmp(connection->user, user) != 0 || strcmp(connection->password, password) != 0))
		kluster_drop(connection);
	set_text(&connection->host, host);
	connection->port = port;
	set_text(&connection->user, user);
	set_text(&connection->password, password);
	set_text(&connection->label, psprintf("%s at %s:%u", what, host, port));
}

static void
lead_to_shard(KlusterConnection *connection, const KlusterTopology *topology)
{
	const KlusterShard *shard = kluster_find_shard(topology, connection->key.shard);
	const KlusterNode *node;

	if (shard == NULL)
		ereport(ERROR, (errcode(ERRCODE_FDW_UNABLE_TO_CREATE_EXECUTION),
						errmsg("the cluster has no shard %u", connection->key.shard)));
	if (shard->primary == NULL)
		ereport(ERROR, (errcode(ERRCODE_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION),
						errmsg("shard %s (id %u) has no primary now", shard->name, shard->id)));
	node = connection->replica == 0 ? NULL : kluster_find_node(shard, connection->replica);
	if (node == NULL)
	{
		connection->replica = 0;
		node = shard->primary;
	}
	lead_to(connection, psprintf("shard %s (id %u)", shard->name, shard->id), node->host, node->port,
			topology->user, topology->password);
}

static void
lead_to_metadata(KlusterConnection *connection, const KlusterTopology *topology)
{
	if (topology->metadata_host == NULL)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("this compute node does not know the metadata server")));
	lead_to(connection, "the metadata server", topology->metadata_host, topology->metadata_port,
			topology->metadata_user, topology->metadata_password);
}

/* Updates the server from the current topology. */
static void
follow_topology(KlusterConnection *connection)
{
	/* Read before the topology: otherwise a newer one that arrives in between would never be compared. */
	uint64 version = kluster_topology_version();
	const KlusterTopology *topology = kluster_topology();

	if (connection->key.purpose == KLUSTER_ANY)
		return;
	if (connection->host != NULL && connection->version == version)
		return;
	if (connection->key.purpose == KLUSTER_METADATA)
		lead_to_metadata(connection, topology);
	else
		lead_to_shard(connection, topology);
	connection->version = version;
}

void
kluster_lead_to_replica(KlusterConnection *connection, uint32 replica)
{
	if (connection->replica == replica)
		return;
	kluster_drop(connection);
	connection->replica = replica;
	/* No topology has this version, so the server is looked up again. */
	connection->version = 0;
}

void
kluster_leave_replica(KlusterConnection *connection, const char *reason)
{
	if (reason == NULL)
		reason = connection->mysql == NULL ? "it does not answer" : mysql_error(connection->mysql);
	ereport(LOG, (errmsg("the primary of shard %u serves a read instead of node %u: %s",
						 connection->key.shard, connection->replica, reason),
				  errhidestmt(true)));
	connection->failed_replica = connection->replica;
	connection->failed_at = kluster_clock();
	kluster_lead_to_replica(connection, 0);
}

bool
kluster_is_gone(KlusterConnection *connection)
{
	struct pollfd socket = {.fd = mysql_get_socket(connection->mysql), .events = POLLIN};

	/* After some errors the client library closes the socket itself; poll() ignores such a socket. */
	if (socket.fd < 0)
		return true;
	/* A signal makes poll() fail even if it does not wait, but only if there is nothing to read. */
	return poll(&socket, 1, 0) > 0;
}

/* Enables keepalive, so that a lost machine is noticed within half a minute. */
static void
watch_peer(int socket)
{
	int idle_seconds = 10;
	int interval_seconds = 5;
	int probes = 4;
	unsigned int unacknowledged_milliseconds = 30000;
	int on = 1;

	(void) setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
	(void) setsockopt(socket, IPPROTO_TCP, TCP_KEEPIDLE, &idle_seconds, sizeof(idle_seconds));
	(void) setsockopt(socket, IPPROTO_TCP, TCP_KEEPINTVL, &interval_seconds, sizeof(interval_seconds));
	(void) setsockopt(socket, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
	(void) setsockopt(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_milliseconds,
					  sizeof(unacknowledged_milliseconds));
}

/*
 * The client library makes the socket blocking. It does not matter for plain connections. But reading an encrypted one
 * would block in the kernel, where neither a cancel nor a new primary ends the wait.
 */
static void
never_block(KlusterConnection *connection)
{
	if (!pg_set_noblock(mysql_get_socket(connection->mysql)))
		ereport(ERROR, (errcode(ERRCODE_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION),
						errmsg("%s: the socket cannot be made non-blocking: %m", connection->label)));
}

/*
 * The client library waits for the TLS handshake in the kernel, and gives up when a signal interrupts it. So timers and messages of other
 * processes wait meanwhile, at most for the timeout of the connection. A cancel still ends the handshake.
 */
static void
hold_routine_signals(sigset_t *before)
{
	sigset_t held;

	sigemptyset(&held);
	sigaddset(&held, SIGALRM);
	sigaddset(&held, SIGHUP);
	sigaddset(&held, SIGUSR1);
	sigaddset(&held, KLUSTER_REST_SIGNAL);
	sigprocmask(SIG_BLOCK, &held, before);
}

bool
kluster_connect(KlusterConnection *connection, TimestampTz until)
{
	long left = TimestampDifferenceMilliseconds(GetCurrentTimestamp(), until);
	unsigned int seconds = (unsigned int) ((left + 999) / 1000);
	MYSQL *connected = NULL;
	int wishes;
	sigset_t signals;
	char *certificates;

	KLUSTER_ASSERT(connection->mysql == NULL);
	connection->mysql = mysql_init(NULL);
	if (connection->mysql == NULL)
		return false;
	mysql_options(connection->mysql, MYSQL_OPT_NONBLOCK, NULL);
	mysql_options(connection->mysql, MYSQL_OPT_CONNECT_TIMEOUT, &seconds);
	mysql_options(connection->mysql, MYSQL_SET_CHARSET_NAME, "utf8mb4");
	kluster_protect(connection->mysql, connection->host);
	certificates = kluster_hide_system_certificates();
	hold_routine_signals(&signals);
	wishes = mysql_real_connect_start(&connected, connection->mysql, connection->host, connection->user,
									  connection->password, NULL, connection->port, NULL,
									  CLIENT_FOUND_ROWS | CLIENT_MULTI_STATEMENTS);
	sigprocmask(SIG_SETMASK, &signals, NULL);
	kluster_show_system_certificates(certificates);
	while (wishes != 0)
	{
		int happened = kluster_wait(connection, wishes, until);

		certificates = kluster_hide_system_certificates();
		hold_routine_signals(&signals);
		wishes = mysql_real_connect_cont(&connected, connection->mysql, happened);
		sigprocmask(SIG_SETMASK, &signals, NULL);
		kluster_show_system_certificates(certificates);
		/* The client library ignores the timeout of an encrypted connection. */
		if (happened == MYSQL_WAIT_TIMEOUT && wishes != 0)
		{
			kluster_drop(connection);
			wishes = 0;
		}
	}
	if (connected == NULL)
		return false;
	watch_peer(mysql_get_socket(connection->mysql));
	never_block(connection);
	return true;
}

static void
connect_now(KlusterConnection *connection)
{
	int seconds =
		connection->replica != 0 ? Min(kluster_connect_timeout, REPLICA_SECONDS) : kluster_connect_timeout;
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), seconds * 1000L);

	connection->given_up = false;
	if (!kluster_connect(connection, until))
		kluster_raise(connection, NULL);
	connection->number = ++connections_made;
}

/* Reads the next result with rows, which has one number or none. Returns false after an error. */
static bool
read_number(KlusterConnection *connection, KlusterWireStep step, uint64 *number)
{
	KlusterOutcome outcome = {connection->query_failed, NULL};

	if (connection->mysql != NULL && step == KLUSTER_STEP_NEXT)
	{
		connection->in_next = true;
		kluster_start_step(connection, step, &outcome);
	}
	if (connection->mysql == NULL || !kluster_finish_step(connection, step, &outcome, 0) ||
		!kluster_advance_to_rows(connection, &outcome, 0))
		return false;
	while (connection->rows != NULL)
	{
		kluster_start_step(connection, KLUSTER_STEP_FETCH, &outcome);
		if (!kluster_finish_step(connection, KLUSTER_STEP_FETCH, &outcome, 0))
			return false;
		if (outcome.row != NULL)
			*number = strtoull(outcome.row[0], NULL, 10);
		else
			kluster_release_rows(connection);
	}
	return mysql_errno(connection->mysql) == 0;
}

static void
greet(KlusterConnection *connection)
{
	char *sql =
		connection->key.purpose == KLUSTER_ANY
			? SESSION_SETTINGS
			: psprintf(SESSION_SETTINGS "%s%s; " STATEMENT_ROOM "; %s",
					   kluster_foreign_key_checks && connection->key.purpose != KLUSTER_DATA
						   ? ""
						   : "; SET SESSION foreign_key_checks = 0",
					   connection->replica != 0 ? REPLICA_SETTINGS : "", kluster_greeting_text(connection));
	uint64 room = 0;
	bool greeted;

	connection->fence = 0;
	kluster_send_aside(connection, sql, 0);
	greeted = read_number(connection, KLUSTER_STEP_QUERY, &room) &&
			  (!connection->in_reply || read_number(connection, KLUSTER_STEP_NEXT, &connection->fence));
	connection->in_reply = false;
	if (!greeted && kluster_error_code(connection) != ER_NO_SUCH_TABLE &&
		kluster_error_code(connection) != ER_BAD_DB_ERROR)
		kluster_raise(connection, sql);
	connection->statement_room = (int) room;
}

static void
open_connection(KlusterConnection *connection)
{
	if (connection->mysql != NULL)
		return;
	if (connection->key.purpose == KLUSTER_METADATA)
		kluster_note_opening(&connection->rest);
	PG_TRY();
	{
		connect_now(connection);
		greet(connection);
	}
	PG_CATCH();
	{
		kluster_drop(connection);
		PG_RE_THROW();
	}
	PG_END_TRY();
}

void
kluster_reopen(KlusterConnection *connection)
{
	kluster_drop(connection);
	follow_topology(connection);
	open_connection(connection);
}

/*
 * One attempt to connect. Returns NULL on success, otherwise the error. Raises errors that would be the same
 * on any other server.
 */
static ErrorData *
try_reopen(KlusterConnection *connection)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	ErrorData *volatile failure = NULL;

	PG_TRY();
	{
		kluster_reopen(connection);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		failure = CopyErrorData();
		if (connection->replica != 0
				? failure->sqlerrcode == ERRCODE_QUERY_CANCELED
				: ERRCODE_TO_CATEGORY(failure->sqlerrcode) != ERRCODE_CONNECTION_EXCEPTION)
			PG_RE_THROW();
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	return failure;
}

static void
make_open(KlusterConnection *connection)
{
	TimestampTz until;

	/* On a new connection, the next statement would run outside of the transaction. */
	KLUSTER_ASSERT(!connection->begun);
	if (connection->mysql != NULL)
	{
		follow_topology(connection);
		if (connection->mysql != NULL && (connection->in_reply || !kluster_is_gone(connection)))
			return;
	}
	until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), kluster_failover_timeout * 1000L);
	for (;;)
	{
		uint64 version = kluster_topology_version();
		ErrorData *failure = try_reopen(connection);

		if (failure == NULL)
			return;
		if (connection->replica != 0)
		{
			kluster_leave_replica(connection, failure->message);
			FreeErrorData(failure);
			continue;
		}
		if (GetCurrentTimestamp() >= until || connection->patience > 0)
			ReThrowError(failure);
		FreeErrorData(failure);
		kluster_await_topology(version, RETRY_MILLISECONDS);
	}
}

void
kluster_make_ready(KlusterConnection *connection)
{
	make_open(connection);
	kluster_pass_fence(connection);
}

KlusterConnection *
kluster_reach(KlusterPurpose purpose, uint32 shard)
{
	KlusterConnection *connection = kluster_cached_connection(purpose, shard);

	if (!connection->begun)
		make_open(connection);
	kluster_pass_fence(connection);
	return connection;
}

KlusterConnection *
kluster_metadata_connection(void)
{
	return kluster_reach(KLUSTER_METADATA, 0);
}

KlusterConnection *
kluster_ddl_connection(uint32 shard)
{
	return kluster_reach(KLUSTER_DDL, shard);
}

KlusterConnection *
kluster_any_connection(const char *host, uint16 port)
{
	KlusterConnection *connection = kluster_cached_connection(KLUSTER_ANY, 0);
	const KlusterTopology *topology = kluster_topology();

	lead_to(connection, "the server", host, port, topology->user, topology->password);
	kluster_reopen(connection);
	return connection;
}
