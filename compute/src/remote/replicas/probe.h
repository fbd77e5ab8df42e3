/*
 * probe.h: a connection that never waits, not even while it is opened, so a frozen server delays no other.
 */
#ifndef KLUSTER_PROBE_H
#define KLUSTER_PROBE_H

#include "postgres.h"

#include <poll.h>

#include "remote/mysql_client.h"

#define KLUSTER_PROBE_QUERIES 5

typedef enum KlusterProbeState
{
	KLUSTER_PROBE_IDLE,
	KLUSTER_PROBE_CONNECTING,
	KLUSTER_PROBE_SENDING,
	KLUSTER_PROBE_READING,
	KLUSTER_PROBE_ANSWERED,
	KLUSTER_PROBE_FAILED
} KlusterProbeState;

typedef struct KlusterProbe
{
	char *host;
	uint16 port;
	char *user;
	char *password;
	const char *queries[KLUSTER_PROBE_QUERIES]; /* NULL: there are fewer */

	KlusterProbeState state;
	MYSQL_RES *answers[KLUSTER_PROBE_QUERIES]; /* NULL for a statement without rows */

	MYSQL *mysql; /* NULL: not connected */
	int current;  /* of the queries */
	int waits;	  /* the MYSQL_WAIT_* that the client library needs; 0: nothing is suspended */
	MYSQL *connected;
	int failed;
} KlusterProbe;

/* Begins to send the queries, after connecting if necessary. */
extern void kluster_start_probe(KlusterProbe *probe);

/* What it waits for; the socket is negative if it does not wait. */
extern struct pollfd kluster_probe_wish(const KlusterProbe *probe);

/* `happened`: the events that poll() has reported. */
extern void kluster_continue_probe(KlusterProbe *probe, int happened);

/* Releases the answers; it is idle afterwards. */
extern void kluster_finish_probe(KlusterProbe *probe);

/* The same in any state, and closes the connection. */
extern void kluster_close_probe(KlusterProbe *probe);

#endif
