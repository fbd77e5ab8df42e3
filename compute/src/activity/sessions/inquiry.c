/*
 * inquiry.c: statements for several MySQL servers at once, with a deadline (see inquiry.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"
#include "utils/timestamp.h"

#include "activity/sessions/inquiry.h"
#include "base/compat.h"
#include "topology/topology.h"

/* In ms; a signal that arrives just before poll() is noticed after this time. */
#define POLL_MILLISECONDS 100

static void
close_inquiry(void *inquiry)
{
	kluster_close_probe(&((KlusterInquiry *) inquiry)->probe);
}

static KlusterInquiry *
new_inquiry(const char *host, uint16 port, const char *user, const char *password)
{
	KlusterInquiry *inquiry = palloc0(sizeof(KlusterInquiry));

	inquiry->probe = (KlusterProbe){.host = pstrdup(host),
									.port = port,
									.user = pstrdup(user),
									.password = pstrdup(password)};
	inquiry->closing = (MemoryContextCallback){.func = close_inquiry, .arg = inquiry};
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &inquiry->closing);
	return inquiry;
}

static KlusterInquiry *
failed_inquiry(const char *failure)
{
	KlusterInquiry *inquiry = palloc0(sizeof(KlusterInquiry));

	inquiry->failure = failure;
	return inquiry;
}

KlusterInquiry *
kluster_shard_inquiry(uint32 id)
{
	const KlusterTopology *topology = kluster_topology();
	const KlusterShard *shard = kluster_find_shard(topology, id);

	if (shard == NULL || shard->primary == NULL)
		return failed_inquiry("it has no primary");
	return new_inquiry(shard->primary->host, shard->primary->port, topology->user, topology->password);
}

KlusterInquiry *
kluster_metadata_inquiry(void)
{
	const KlusterTopology *topology = kluster_topology();

	if (topology->metadata_host == NULL)
		return failed_inquiry("the cluster has none");
	return new_inquiry(topology->metadata_host, topology->metadata_port, topology->metadata_user,
					   topology->metadata_password);
}

TimestampTz
kluster_inquiry_end(void)
{
	return TimestampTzPlusMilliseconds(GetCurrentTimestamp(), KLUSTER_INQUIRY_MILLISECONDS);
}

static List *
copied_rows(MYSQL_RES *answer)
{
	List *rows = NIL;
	MYSQL_ROW values;

	while (answer != NULL && (values = mysql_fetch_row(answer)) != NULL)
	{
		char **row = palloc(sizeof(char *) * mysql_num_fields(answer));

		for (unsigned int i = 0; i < mysql_num_fields(answer); i++)
			row[i] = values[i] == NULL ? NULL : pstrdup(values[i]);
		rows = lappend(rows, row);
	}
	return rows;
}

static void
finish(KlusterInquiry *inquiry)
{
	KlusterProbe *probe = &inquiry->probe;

	if (inquiry->failure == NULL && probe->state != KLUSTER_PROBE_ANSWERED)
		inquiry->failure =
			probe->state == KLUSTER_PROBE_FAILED ? pstrdup(mysql_error(probe->mysql)) : "it does not answer";
	for (int i = 0; i < KLUSTER_PROBE_QUERIES; i++)
		inquiry->rows[i] = inquiry->failure == NULL ? copied_rows(probe->answers[i]) : NIL;
	if (inquiry->failure == NULL)
		kluster_finish_probe(probe);
	else
		kluster_close_probe(probe);
}

/* Returns false if none of them waits. */
static bool
wait_for_any(List *inquiries, struct pollfd *sockets, long milliseconds)
{
	bool waits = false;
	ListCell *cell;

	foreach(cell, inquiries)
	{
		sockets[foreach_current_index(cell)] = kluster_probe_wish(&((KlusterInquiry *) lfirst(cell))->probe);
		waits = waits || sockets[foreach_current_index(cell)].fd >= 0;
	}
	if (waits && poll(sockets, list_length(inquiries), (int) milliseconds) > 0)
		foreach(cell, inquiries)
			kluster_continue_probe(&((KlusterInquiry *) lfirst(cell))->probe,
								   sockets[foreach_current_index(cell)].revents);
	return waits;
}

void
kluster_inquire(List *inquiries, TimestampTz until)
{
	struct pollfd *sockets = palloc(sizeof(struct pollfd) * list_length(inquiries));
	long left;
	ListCell *cell;

	foreach(cell, inquiries)
		if (((KlusterInquiry *) lfirst(cell))->failure == NULL)
			kluster_start_probe(&((KlusterInquiry *) lfirst(cell))->probe);
	while ((left = TimestampDifferenceMilliseconds(GetCurrentTimestamp(), until)) > 0 &&
		   wait_for_any(inquiries, sockets, Min(left, POLL_MILLISECONDS)))
		CHECK_FOR_INTERRUPTS();
	foreach(cell, inquiries)
		finish(lfirst(cell));
}

List *
kluster_inquire_of(KlusterInquiry *inquiry, List *statements, TimestampTz until)
{
	KLUSTER_ASSERT(statements != NIL && list_length(statements) <= KLUSTER_PROBE_QUERIES);
	for (int i = 0; i < KLUSTER_PROBE_QUERIES; i++)
		inquiry->probe.queries[i] = i < list_length(statements) ? list_nth(statements, i) : NULL;
	kluster_inquire(list_make1(inquiry), until);
	return inquiry->rows[list_length(statements) - 1];
}

void
kluster_pause_inquiry(long milliseconds)
{
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, milliseconds,
					 PG_WAIT_EXTENSION);
	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
}
