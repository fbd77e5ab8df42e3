/*
 * delivery.c: delivers the notifications of the cluster on this compute node (see delivery.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/async.h"
#include "miscadmin.h"

#include "base/wakeup.h"
#include "cluster/lease/databases.h"
#include "cluster/lease/exchange.h"
#include "cluster/notify/delivery.h"
#include "cluster/notify/position.h"

#define ROWS_AT_ONCE 200

/* In bytes; longer messages are read only when they are next, which limits the memory. */
#define SHORT_BYTES 65536

/* In minutes; after this time notifications are removed also if a compute node cannot deliver them. */
#define KEPT_MINUTES 5

#define ABORT_OWN                                                                                        \
	"UPDATE kluster_notifications SET state = 'aborted' WHERE cluster_id = @cluster AND comp_id = @node" \
	" AND state = 'pending' AND position <= " UINT64_FORMAT

/* The columns that are read. */
enum
{
	POSITION,
	OWN_TOKEN,
	STATE,
	DATABASE,
	MESSAGES
};

/*
 * One transaction for each of the sender's, because PostgreSQL drops duplicates within a transaction. It takes the database of a
 * notification from MyDatabaseId. This process has none, and so no cached catalog that could be confused.
 */
static void
give_to_postgres(Oid database, const char *messages, Size length)
{
	MemoryContext caller = CurrentMemoryContext;

	StartTransactionCommand();
	for (const char *channel = messages; channel < messages + length;)
	{
		const char *payload = channel + strlen(channel) + 1;

		Async_Notify(channel, payload);
		channel = payload + strlen(payload) + 1;
	}
	MyDatabaseId = database;
	PG_TRY();
	{
		CommitTransactionCommand();
	}
	PG_FINALLY();
	{
		MyDatabaseId = InvalidOid;
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
}

static void
abort_own(uint64 up_to)
{
	(void) kluster_exchange(psprintf(ABORT_OWN, up_to));
	kluster_wake_peers();
}

static void
skip_to(uint64 position)
{
	kluster_end_listeners();
	kluster_jump_to_position(position);
}

/* `databases`: NIL until they are needed. */
static KlusterDelivery
deliver(const KlusterRow *row, bool has_listeners, List **databases)
{
	uint64 position = kluster_number_in(row, POSITION);
	bool is_own = row->values[OWN_TOKEN] != NULL;
	/* Before the position is read, because a session passes its position before it leaves its row. */
	bool has_sender = is_own && kluster_has_sender(kluster_number_in(row, OWN_TOKEN));

	if (position <= kluster_delivered_position())
		return KLUSTER_DELIVERED;
	if (position > kluster_delivered_position() + 1)
		skip_to(position - 1);
	if (has_sender)
		return KLUSTER_PENDING;
	if (strcmp(row->values[STATE], "pending") == 0)
	{
		/* Without effect if the session has marked it since it was read. */
		if (is_own)
			abort_own(position);
		return KLUSTER_PENDING;
	}
	if (has_listeners && strcmp(row->values[STATE], "committed") == 0)
	{
		Oid database;

		if (row->values[MESSAGES] == NULL)
			return KLUSTER_PENDING;
		if (*databases == NIL)
			*databases = kluster_list_databases();
		database = kluster_database_oid_in(*databases, row->values[DATABASE]);
		if (OidIsValid(database))
			give_to_postgres(database, row->values[MESSAGES], row->lengths[MESSAGES]);
	}
	kluster_pass_position(position);
	return KLUSTER_DELIVERED;
}

KlusterDelivery
kluster_deliver_notifications(void)
{
	uint64 requests = kluster_delivery_requests();
	uint64 next = kluster_delivered_position() + 1;
	bool has_listeners = kluster_has_listeners();
	List *rows = kluster_exchange(
		psprintf("SELECT position, IF(comp_id = @node, token, NULL), state, db_name,"
				 " IF(%d AND state = 'committed' AND (position = " UINT64_FORMAT
				 " OR LENGTH(messages) <= %d), messages, NULL)"
				 " FROM kluster_notifications WHERE cluster_id = @cluster AND position >= " UINT64_FORMAT
				 " ORDER BY position LIMIT %d",
				 has_listeners, next, SHORT_BYTES, next, ROWS_AT_ONCE));
	KlusterDelivery outcome = KLUSTER_NOTHING_NEW;
	List *databases = NIL;

	for (int i = 0; i < list_length(rows) && outcome != KLUSTER_PENDING; i++)
		outcome = deliver(list_nth(rows, i), has_listeners, &databases);
	if (list_length(rows) < ROWS_AT_ONCE && outcome != KLUSTER_PENDING)
		kluster_answer_delivery_requests(requests);
	else if (kluster_delivered_position() >= next)
		return KLUSTER_DELIVERED;
	return outcome;
}

void
kluster_begin_delivery(uint64 newest, bool is_new)
{
	uint64 delivered = kluster_delivered_position();

	if (is_new)
		kluster_jump_to_position(newest);
	else if (newest != delivered &&
			 kluster_exchange(psprintf("SELECT 1 FROM kluster_notifications WHERE cluster_id = @cluster"
									   " AND position = " UINT64_FORMAT,
									   delivered + 1)) == NIL)
		skip_to(newest);
}

void
kluster_remove_old_notifications(void)
{
	List *found = kluster_exchange(psprintf(
		"SELECT MAX(IF(position <= (SELECT MIN(delivered) FROM kluster_leases WHERE cluster_id = @cluster)"
		" OR sent_at < NOW() - INTERVAL %d MINUTE, position, 0)),"
		" MAX(IF(comp_id = @node AND state = 'pending' AND position <= " UINT64_FORMAT ", position, 0))"
		" FROM kluster_notifications WHERE cluster_id = @cluster",
		KEPT_MINUTES, kluster_delivered_position()));
	uint64 old = kluster_number_in(linitial(found), 0);
	uint64 abandoned = kluster_number_in(linitial(found), 1);

	/* From before a restart, or of a session that could not mark them. */
	if (abandoned != 0)
		abort_own(abandoned);
	if (old != 0)
		(void) kluster_exchange(psprintf("DELETE FROM kluster_notifications WHERE cluster_id = @cluster"
										 " AND position <= " UINT64_FORMAT " ORDER BY position LIMIT 20000",
										 old));
}
