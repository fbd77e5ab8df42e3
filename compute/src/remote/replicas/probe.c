/*
 * probe.c: drives the client library without waiting (see probe.h).
 */
#include "postgres.h"

#include <sys/socket.h>

#include "remote/connections/tls.h"
#include "remote/replicas/probe.h"

static void
send_next(KlusterProbe *probe)
{
	const char *sql = probe->current < KLUSTER_PROBE_QUERIES ? probe->queries[probe->current] : NULL;

	probe->state = sql == NULL ? KLUSTER_PROBE_ANSWERED : KLUSTER_PROBE_SENDING;
	if (sql != NULL)
		probe->waits = mysql_real_query_start(&probe->failed, probe->mysql, sql, strlen(sql));
}

/* Goes from each operation that has ended to the next one. */
static void
go_on(KlusterProbe *probe)
{
	while (probe->waits == 0 && probe->state != KLUSTER_PROBE_ANSWERED &&
		   probe->state != KLUSTER_PROBE_FAILED)
	{
		/* The client library makes the socket blocking, and would then wait for an encrypted answer. */
		if (probe->state == KLUSTER_PROBE_CONNECTING && probe->connected != NULL &&
			pg_set_noblock(mysql_get_socket(probe->mysql)))
			send_next(probe);
		else if (probe->state == KLUSTER_PROBE_SENDING && probe->failed == 0)
		{
			probe->state = KLUSTER_PROBE_READING;
			probe->waits = mysql_store_result_start(&probe->answers[probe->current], probe->mysql);
		}
		else if (probe->state == KLUSTER_PROBE_READING &&
				 (probe->answers[probe->current] != NULL || mysql_field_count(probe->mysql) == 0))
		{
			probe->current++;
			send_next(probe);
		}
		else
			probe->state = KLUSTER_PROBE_FAILED;
	}
}

static void
start_connecting(KlusterProbe *probe)
{
	probe->mysql = mysql_init(NULL);
	if (probe->mysql == NULL)
		ereport(ERROR, (errcode(ERRCODE_OUT_OF_MEMORY), errmsg("out of memory")));
	mysql_options(probe->mysql, MYSQL_OPT_NONBLOCK, NULL);
	mysql_options(probe->mysql, MYSQL_SET_CHARSET_NAME, "utf8mb4");
	kluster_protect(probe->mysql, probe->host);
	probe->state = KLUSTER_PROBE_CONNECTING;
	probe->connected = NULL;
	probe->waits = mysql_real_connect_start(&probe->connected, probe->mysql, probe->host, probe->user,
											probe->password, NULL, probe->port, NULL, 0);
}

void
kluster_start_probe(KlusterProbe *probe)
{
	probe->current = 0;
	if (probe->mysql == NULL)
		start_connecting(probe);
	else
		send_next(probe);
	go_on(probe);
}

struct pollfd
kluster_probe_wish(const KlusterProbe *probe)
{
	return (struct pollfd){.fd = probe->waits == 0 ? -1 : mysql_get_socket(probe->mysql),
						   .events = (probe->waits & MYSQL_WAIT_WRITE) != 0 ? POLLOUT : POLLIN};
}

void
kluster_continue_probe(KlusterProbe *probe, int happened)
{
	/* After an error of the socket, the operation itself finds out which. */
	int ready = probe->waits & (MYSQL_WAIT_READ | MYSQL_WAIT_WRITE);

	if (happened == 0 || probe->waits == 0)
		return;
	if (probe->state == KLUSTER_PROBE_CONNECTING)
		probe->waits = mysql_real_connect_cont(&probe->connected, probe->mysql, ready);
	else if (probe->state == KLUSTER_PROBE_SENDING)
		probe->waits = mysql_real_query_cont(&probe->failed, probe->mysql, ready);
	else
		probe->waits = mysql_store_result_cont(&probe->answers[probe->current], probe->mysql, ready);
	go_on(probe);
}

void
kluster_finish_probe(KlusterProbe *probe)
{
	for (int i = 0; i < KLUSTER_PROBE_QUERIES; i++)
	{
		if (probe->answers[i] != NULL)
			mysql_free_result(probe->answers[i]);
		probe->answers[i] = NULL;
	}
	probe->state = KLUSTER_PROBE_IDLE;
}

void
kluster_close_probe(KlusterProbe *probe)
{
	/* mysql_close() sends a message, and would wait for a frozen server. */
	if (probe->waits != 0)
		(void) shutdown(mysql_get_socket(probe->mysql), SHUT_RDWR);
	kluster_finish_probe(probe);
	if (probe->mysql != NULL)
		mysql_close(probe->mysql);
	probe->mysql = NULL;
	probe->waits = 0;
}
