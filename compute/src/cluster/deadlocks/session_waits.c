/*
 * session_waits.c: exchanges waits for the locks of PostgreSQL with the other compute nodes (see session_waits.h).
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/hsearch.h"
#include "utils/timestamp.h"

#include "base/shared_memory.h"
#include "base/wakeup.h"
#include "cluster/advisory/advisory_store.h"
#include "cluster/deadlocks/local_waits.h"
#include "cluster/deadlocks/session_waits.h"
#include "cluster/lease/exchange.h"
#include "cluster/lease/lease.h"
#include "cluster/locks/holders.h"
#include "remote/connections/deadlock.h"
#include "remote/statements/metadata.h"
#include "remote/transactions/lock_waits.h"
#include "topology/topology.h"

#define IS_LONG_CLAIM \
	"w.cluster_id = @cluster AND w.is_granted = 0 AND w.asked_at < NOW(6) - INTERVAL 500000 MICROSECOND"

/* In ms; the detector goes on for up to this time after the last wait of other nodes. */
#define RECHECK_MILLISECONDS 3000

/* What one compute node has seen. The texts are pairs of words, each word followed by a blank. */
typedef struct Report
{
	uint32 comp_id;
	char *waits;		/* a waiting session, and one that it waits for */
	char *transactions; /* a session, and its transaction, after a plus if it has precedence */
} Report;

typedef struct Naming
{
	char session[KLUSTER_XID_ROOM]; /* key */
	const char *transaction;
} Naming;

typedef struct Reading
{
	List *reports;
	char *claims; /* waits for advisory locks of other compute nodes, as in a report */
	TimestampTz since;
	HTAB *aliases;
	KlusterSessionWaits found;
} Reading;

static bool
has_others(void)
{
	return !kluster_needs_no_lease() && kluster_lease_left() > 0;
}

static char *
own_transactions(void)
{
	StringInfoData out;

	initStringInfo(&out);
	for (int i = 0; i < MaxBackends; i++)
	{
		const char *name = kluster_transaction_in_slot(i);

		if (name != NULL)
			appendStringInfo(&out, "%s %s%s ", kluster_session_name(kluster_pid_of_slot(i)),
							 kluster_has_precedence_in_slot(i) ? "+" : "", name);
	}
	return out.data;
}

/* An earlier manager has not created the table. */
static bool
has_questions(void)
{
	static bool found = false;
	static int64 asked_at = 0;

	if (found || kluster_age(asked_at) < RECHECK_MILLISECONDS)
		return found;
	found = kluster_metadata_has(KLUSTER_QUESTIONS);
	asked_at = kluster_clock();
	return found;
}

static KlusterWaitNews
read_news(void)
{
	const KlusterRow *row = linitial(kluster_exchange(
		psprintf("SELECT EXISTS (" KLUSTER_RECENT_WAITS
				 ") OR EXISTS (SELECT 1 FROM kluster_advisory_locks w WHERE " IS_LONG_CLAIM "), %s",
				 has_questions() ? "EXISTS (" KLUSTER_OPEN_QUESTIONS ")" : "FALSE")));

	return (KlusterWaitNews){kluster_number_in(row, 0) != 0, kluster_number_in(row, 1) != 0};
}

KlusterWaitNews
kluster_wait_news(void)
{
	static KlusterWaitNews last;
	static int64 read_at = 0;
	int64 now = kluster_clock();
	bool is_due;

	if (kluster_topology_if_set() == NULL)
		return (KlusterWaitNews){0};
	if (!has_others())
		return (KlusterWaitNews){.may_be_deadlocked =
									 kluster_has_local_waits() && own_transactions()[0] != '\0'};
	/* A claim becomes a long one without any change. */
	is_due = last.may_be_deadlocked
				 ? kluster_age(read_at) >= RECHECK_MILLISECONDS
				 : kluster_is_raised(KLUSTER_ON_WAITS | KLUSTER_ON_CLAIMS, now - KLUSTER_TOPIC_LASTS);
	if (is_due || last.is_asked || kluster_is_raised(KLUSTER_ON_QUESTIONS, read_at))
	{
		last = read_news();
		read_at = now;
	}
	return (KlusterWaitNews){last.may_be_deadlocked || kluster_has_local_waits(), last.is_asked};
}

/* A holder of table locks counts as the session for which it holds them. */
static char *
session_of(int pid)
{
	uint32 comp_id;
	int session;

	return kluster_session_of_holder(pid, &comp_id, &session) ? psprintf("%u.%d", comp_id, session)
															  : kluster_session_name(pid);
}

static Report *
own_report(List *local)
{
	Report *report = palloc(sizeof(Report));
	StringInfoData waits;
	ListCell *cell;
	ListCell *blocker;

	initStringInfo(&waits);
	foreach(cell, local)
	{
		KlusterLocalWait *wait = lfirst(cell);

		wait->name = session_of(wait->pid);
		foreach(blocker, wait->blockers)
			appendStringInfo(&waits, "%s %s ", wait->name, session_of(lfirst_int(blocker)));
	}
	*report = (Report){kluster_topology()->comp_id, waits.data, own_transactions()};
	return report;
}

static char *
read_claims(void)
{
	StringInfoData out;
	ListCell *cell;

	initStringInfo(&out);
	foreach(cell, kluster_exchange("SELECT CONCAT(w.comp_id, '.', w.pid, ' ', o.comp_id, '.', o.pid, ' ')"
								   " FROM kluster_advisory_locks w JOIN kluster_advisory_locks o"
								   " USING (cluster_id, " KLUSTER_LOCK_KEY ") WHERE " IS_LONG_CLAIM
								   " AND " KLUSTER_BLOCKS))
		appendStringInfoString(&out, ((KlusterRow *) lfirst(cell))->values[0]);
	return out.data;
}

static void
exchange_reports(void *argument)
{
	Reading *reading = argument;
	const Report *own = linitial(reading->reports);
	/* The texts have only digits and punctuation. */
	List *rows = kluster_exchange(psprintf(
		"INSERT INTO kluster_waits (cluster_id, comp_id, waits, transactions, seen) VALUES (@cluster, @node, '%s', '%s', NOW(3))"
		" ON DUPLICATE KEY UPDATE waits = VALUES(waits), transactions = VALUES(transactions), seen = VALUES(seen);"
		" SELECT comp_id, waits, transactions, seen > NOW(3) - INTERVAL %ld MICROSECOND FROM kluster_waits"
		" WHERE cluster_id = @cluster AND comp_id <> @node AND " KLUSTER_IS_RECENT_WAIT,
		own->waits, own->transactions, (long) (GetCurrentTimestamp() - reading->since)));
	ListCell *cell;

	foreach(cell, rows)
	{
		const KlusterRow *row = lfirst(cell);
		Report *report = palloc(sizeof(Report));

		*report = (Report){(uint32) kluster_number_in(row, 0), row->values[1], row->values[2]};
		if (kluster_number_in(row, 3) == 1)
			reading->reports = lappend(reading->reports, report);
		else
			reading->found.is_complete = false;
	}
	reading->claims = read_claims();
	/* Their detectors must report too. */
	if (own->waits[0] != '\0' && !kluster_is_raised(KLUSTER_ON_WAITS, kluster_clock() - KLUSTER_TOPIC_LASTS))
		kluster_wake_peers();
}

/* Takes the next pair from the text; false at its end. */
static bool
next_pair(char **text, char **first, char **second)
{
	*first = strsep(text, " ");
	*second = strsep(text, " ");
	return *second != NULL;
}

static void
add_aliases(KlusterWaitGraph *graph, Reading *reading, char *text)
{
	char *session;
	char *transaction;

	while (next_pair(&text, &session, &transaction))
	{
		if (*transaction == '+')
			kluster_give_precedence(graph, ++transaction);
		((Naming *) hash_search(reading->aliases, session, HASH_ENTER, NULL))->transaction = transaction;
		reading->found.has_transactions = true;
	}
}

static const char *
name_in_graph(const Reading *reading, const char *session)
{
	const Naming *alias = hash_search(reading->aliases, session, HASH_FIND, NULL);

	return alias != NULL ? alias->transaction : session;
}

/* Without the report of its compute node, a session could get another name here than there, and a cycle two victims. */
static bool
is_reported(const Reading *reading, const char *session)
{
	ListCell *cell;

	foreach(cell, reading->reports)
		if (((Report *) lfirst(cell))->comp_id == strtoul(session, NULL, 10))
			return true;
	return false;
}

static void
add_waits(KlusterWaitGraph *graph, Reading *reading, uint64 place, char *text)
{
	char *waiter;
	char *holder;

	while (next_pair(&text, &waiter, &holder))
	{
		reading->found.has_waits = true;
		reading->found.digest +=
			hash_combine(string_hash(waiter, KLUSTER_XID_ROOM), string_hash(holder, KLUSTER_XID_ROOM));
		if (is_reported(reading, waiter) && strcmp(waiter, holder) != 0)
			kluster_add_wait(graph, place, name_in_graph(reading, waiter), name_in_graph(reading, holder));
	}
}

KlusterSessionWaits
kluster_read_session_waits(KlusterWaitGraph *graph, TimestampTz since)
{
	HASHCTL control = {.keysize = KLUSTER_XID_ROOM,
					   .entrysize = sizeof(Naming),
					   .hcxt = CurrentMemoryContext};
	Reading reading = {.claims = pstrdup(""),
					   .since = since,
					   .aliases = hash_create("kluster aliases", 64, &control,
											  HASH_ELEM | HASH_STRINGS | HASH_CONTEXT),
					   .found = {.local = kluster_local_waits(), .is_complete = true}};
	ListCell *cell;

	reading.reports = list_make1(own_report(reading.found.local));
	if (has_others())
		kluster_ask_in_time("the other compute nodes", exchange_reports, &reading);
	foreach(cell, reading.reports)
		add_aliases(graph, &reading, ((Report *) lfirst(cell))->transactions);
	foreach(cell, reading.reports)
	{
		Report *report = lfirst(cell);

		add_waits(graph, &reading, KLUSTER_ON_COMPUTE_NODE(report->comp_id), report->waits);
	}
	add_waits(graph, &reading, KLUSTER_BETWEEN_COMPUTE_NODES, reading.claims);
	foreach(cell, reading.found.local)
	{
		KlusterLocalWait *wait = lfirst(cell);

		wait->name = name_in_graph(&reading, wait->name);
	}
	return reading.found;
}

void
kluster_end_local_waits(const KlusterSessionWaits *waits, List *victims)
{
	ListCell *cell;

	foreach(cell, waits->local)
	{
		const KlusterLocalWait *wait = lfirst(cell);

		if (list_member(victims, makeString(pstrdup(wait->name))))
			kluster_end_local_wait(wait);
	}
}
