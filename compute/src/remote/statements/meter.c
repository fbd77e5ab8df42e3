/*
 * meter.c: gives the growth of a session's Handler_read counters to the meter for which it has worked.
 */
#include "postgres.h"

#include "remote/connections/settle.h"
#include "remote/connections/wire.h"
#include "remote/statements/meter.h"
#include "remote/statements/result.h"

/* MySQL does not count this statement itself. */
#define COUNTERS "SHOW SESSION STATUS LIKE 'Handler_read%'"

static dlist_head meters = DLIST_STATIC_INIT(meters);

static void
leave_connection(KlusterConnection *connection, void *meter)
{
	if (connection->meter == meter)
		connection->meter = NULL;
	if (connection->next_meter == meter)
		connection->next_meter = NULL;
}

static void
forget(void *meter)
{
	dlist_delete(&((KlusterMeter *) meter)->link);
	kluster_each_connection(leave_connection, meter);
}

KlusterMeter *
kluster_make_meter(Oid relation)
{
	KlusterMeter *meter = palloc(sizeof(KlusterMeter));

	*meter = (KlusterMeter){.relation = relation, .forget = {forget, meter}};
	dlist_push_tail(&meters, &meter->link);
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &meter->forget);
	return meter;
}

/* InvalidOid: of any table. */
KlusterMeter *
kluster_meter_of(Oid relation)
{
	dlist_iter at;

	dlist_foreach(at, &meters)
	{
		KlusterMeter *meter = dlist_container(KlusterMeter, link, at.cur);

		if (OidIsValid(meter->relation) && (meter->relation == relation || !OidIsValid(relation)))
			return meter;
	}
	return NULL;
}

void
kluster_charge(KlusterConnection *connection, KlusterMeter *meter)
{
	connection->next_meter = meter;
}

/* Outside of the usual way of statements, because it must neither begin a transaction nor be repeated. */
bool
kluster_fetch_read_counters(KlusterConnection *connection, uint64 *sum, TimestampTz until)
{
	KlusterOutcome outcome = {0, NULL};

	*sum = 0;
	if (connection->mysql == NULL)
		return false;
	kluster_send_aside(connection, COUNTERS, until);
	outcome.failed = connection->query_failed;
	if (connection->mysql == NULL || !kluster_finish_step(connection, KLUSTER_STEP_QUERY, &outcome, until) ||
		!kluster_advance_to_rows(connection, &outcome, until))
		return false;
	while (connection->rows != NULL)
	{
		kluster_start_step(connection, KLUSTER_STEP_FETCH, &outcome);
		if (!kluster_finish_step(connection, KLUSTER_STEP_FETCH, &outcome, until))
			return false;
		if (outcome.row == NULL)
			kluster_release_rows(connection);
		else
			*sum += strtoull(outcome.row[1], NULL, 10);
	}
	return kluster_skip_reply(connection, until);
}

static void
change_meter(KlusterConnection *connection, KlusterMeter *meter)
{
	KlusterMeter *last = connection->meter;
	uint64 sum;
	bool is_known = kluster_fetch_read_counters(connection, &sum, 0);

	if (last != NULL && is_known && connection->metered_session == connection->number)
		last->rows_read += sum - connection->metered_rows;
	else if (last != NULL)
		last->lacks_rows = true;
	if (last != NULL && connection->replica != 0)
		last->replica = connection->replica;
	connection->meter = meter;
	connection->metered_rows = sum;
	connection->metered_session = is_known ? connection->number : 0;
}

void
kluster_meter_statement(KlusterConnection *connection)
{
	KlusterMeter *meter = connection->next_meter;

	if (dlist_is_empty(&meters) || connection->key.purpose == KLUSTER_METADATA)
		return;
	connection->next_meter = NULL;
	if (meter == NULL && connection->blame.raise != NULL)
		meter = kluster_meter_of(connection->blame.relation);
	if (meter == NULL)
		meter = kluster_meter_of(InvalidOid);
	if (meter != connection->meter)
		change_meter(connection, meter);
	if (meter != NULL)
		meter->round_trips++;
}

static void
complete(KlusterConnection *connection, void *argument)
{
	KlusterMeter *meter = argument;

	if (connection->meter != meter)
		return;
	/* Only the rows of a scan are known to be of no more use. Others may belong to a cursor. */
	if (OidIsValid(meter->relation))
		kluster_keep_rows(connection);
	if (connection->later != NULL)
	{
		meter->lacks_rows = true;
		return;
	}
	kluster_settle_reply(connection, 0);
	change_meter(connection, NULL);
}

void
kluster_complete_meter(KlusterMeter *meter)
{
	kluster_each_connection(complete, meter);
}
