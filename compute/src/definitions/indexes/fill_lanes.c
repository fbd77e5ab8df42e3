/*
 * fill_lanes.c: gives statements to its connections in turn.
 */
#include "postgres.h"

#include "definitions/indexes/fill_lanes.h"
#include "definitions/rewrite/rewrite_attempt.h"
#include "remote/connections/connect.h"
#include "remote/connections/fence.h"
#include "remote/connections/wire.h"
#include "remote/statements/succession.h"

/* As many processes as PostgreSQL uses for a build by default. */
#define LANES 3

typedef struct Lane
{
	KlusterConnection connection;
	int seat;
	char *sql; /* NULL: it is free */
} Lane;

struct KlusterLanes
{
	MemoryContext context;
	int next;
	Lane lanes[LANES];
};

KlusterLanes *
kluster_begin_lanes(uint32 shard)
{
	KlusterLanes *lanes = palloc0(sizeof(KlusterLanes));

	lanes->context = CurrentMemoryContext;
	for (int i = 0; i < LANES; i++)
	{
		lanes->lanes[i].seat = KLUSTER_DDL_SEAT + 1 + i;
		lanes->lanes[i].connection.key.purpose = KLUSTER_DDL;
		lanes->lanes[i].connection.key.shard = shard;
		lanes->lanes[i].connection.wait_socket = PGINVALID_SOCKET;
	}
	return lanes;
}

static void
repeat_statement(void *argument)
{
	const Lane *lane = argument;
	KlusterConnection *connection = kluster_seated_connection(lane->connection.key.shard);

	kluster_clear_seat(connection, lane->seat);
	kluster_execute(connection, lane->sql, NULL);
}

static void
await_lane(Lane *lane)
{
	if (lane->sql == NULL)
		return;
	if (!kluster_receive(&lane->connection, 0))
	{
		ErrorData *error;

		kluster_drop(&lane->connection);
		if ((error = kluster_try_through_failover(repeat_statement, lane)) != NULL)
			ReThrowError(error);
	}
	pfree(lane->sql);
	lane->sql = NULL;
}

static void
start_statement(void *argument)
{
	Lane *lane = argument;

	if (lane->connection.mysql == NULL)
	{
		kluster_reopen(&lane->connection);
		kluster_take_seat(&lane->connection, lane->seat, NULL);
	}
	kluster_pass_fence(&lane->connection);
	kluster_send(&lane->connection, lane->sql, 0);
}

void
kluster_send_in_lane(KlusterLanes *lanes, const char *sql)
{
	Lane *lane = &lanes->lanes[lanes->next];
	ErrorData *error;

	await_lane(lane);
	lane->sql = MemoryContextStrdup(lanes->context, sql);
	lanes->next = (lanes->next + 1) % LANES;
	if ((error = kluster_try(start_statement, lane)) == NULL)
		return;
	kluster_drop(&lane->connection);
	if (error->sqlerrcode == ERRCODE_QUERY_CANCELED)
		ReThrowError(error);
}

void
kluster_await_lanes(KlusterLanes *lanes)
{
	for (int i = 0; i < LANES; i++)
		await_lane(&lanes->lanes[i]);
}

void
kluster_close_lanes(KlusterLanes *lanes)
{
	for (int i = 0; i < LANES; i++)
	{
		KlusterConnection *connection = &lanes->lanes[i].connection;
		char *texts[] = {connection->host, connection->user, connection->password, connection->label};

		kluster_drop(connection);
		for (size_t k = 0; k < lengthof(texts); k++)
			if (texts[k] != NULL)
				pfree(texts[k]);
	}
	pfree(lanes);
}
