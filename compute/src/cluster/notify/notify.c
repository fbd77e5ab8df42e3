/*
 * notify.c: the notifications of this transaction (see notify.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_database.h"
#include "commands/async.h"
#include "commands/dbcommands.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "storage/proc.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"

#include "base/fault.h"
#include "base/quote.h"
#include "base/settings.h"
#include "base/wakeup.h"
#include "cluster/lease/exchange.h"
#include "cluster/lease/lease.h"
#include "cluster/notify/notify.h"
#include "cluster/notify/position.h"
#include "remote/statements/contention.h"

/* In bytes; NOTIFY_PAYLOAD_MAX_LENGTH of PostgreSQL's async.c. */
#define PAYLOAD_ROOM (BLCKSZ - NAMEDATALEN - 128)

/* In MB, for a transaction. Written as hexadecimal digits, they fit into the smallest max_allowed_packet. */
#define MOST_MEGABYTES 30

/* In ms; after this time a commit leaves its notifications to the messenger, and LISTEN goes on. */
#define PATIENCE_MILLISECONDS 1000

/* The channel and the payload, each followed by a zero byte. */
typedef struct Message
{
	char *text;
	Size length;
	SubTransactionId owner;
} Message;

/* All zero without NOTIFY, LISTEN and UNLISTEN. Its memory belongs to the transaction. */
static struct
{
	List *messages; /* of Message, in their order */
	HTAB *distinct; /* the same as a set */
	bool changes_listening;
	bool begins_listening;
	bool stops_listening;
	uint64 position; /* 0: none */
	bool is_marked;	 /* step 2 was tried */
	bool has_turn;
} sending;

static uint32
hash_message(const void *key, Size size)
{
	const Message *message = key;

	return hash_bytes((const unsigned char *) message->text, (int) message->length);
}

static int
compare_messages(const void *one, const void *other, Size size)
{
	const Message *first = one;
	const Message *second = other;

	return first->length != second->length || memcmp(first->text, second->text, first->length) != 0;
}

static void
remember(const char *channel, const char *payload)
{
	HASHCTL control = {.keysize = sizeof(Message),
					   .entrysize = sizeof(Message),
					   .hash = hash_message,
					   .match = compare_messages,
					   .hcxt = TopTransactionContext};
	Message message = {.length = strlen(channel) + strlen(payload) + 2,
					   .owner = GetCurrentSubTransactionId()};
	Message *entry;
	bool found;

	if (sending.distinct == NULL)
		sending.distinct = hash_create("kluster notifications", 8, &control,
									   HASH_ELEM | HASH_FUNCTION | HASH_COMPARE | HASH_CONTEXT);
	message.text = palloc(message.length);
	memcpy(message.text, channel, strlen(channel) + 1);
	memcpy(message.text + strlen(channel) + 1, payload, strlen(payload) + 1);
	entry = hash_search(sending.distinct, &message, HASH_ENTER, &found);
	if (found)
		pfree(message.text);
	else
		sending.messages = lappend(sending.messages, entry);
}

void
kluster_notify(const char *channel, const char *payload)
{
	MemoryContext caller;

	/* PostgreSQL raises the error. */
	if (channel[0] == '\0' || strlen(channel) >= NAMEDATALEN || strlen(payload) >= PAYLOAD_ROOM)
		Async_Notify(channel, payload);
	caller = MemoryContextSwitchTo(TopTransactionContext);
	remember(channel, payload);
	MemoryContextSwitchTo(caller);
}

/* Subtransactions that have begun later are its children, and their messages are the last ones. */
void
kluster_abort_notifications(SubTransactionId subtransaction)
{
	while (sending.messages != NIL && ((Message *) llast(sending.messages))->owner >= subtransaction)
	{
		Message message = *(Message *) llast(sending.messages);

		sending.messages = list_delete_last(sending.messages);
		(void) hash_search(sending.distinct, &message, HASH_REMOVE, NULL);
		pfree(message.text);
	}
}

void
kluster_note_listening(bool begins, bool stops)
{
	if (begins)
		kluster_show_listener(true);
	sending.changes_listening = true;
	sending.begins_listening |= begins;
	sending.stops_listening = stops;
}

static char *
messages_literal(void)
{
	StringInfoData all;
	StringInfoData out;
	ListCell *cell;

	initStringInfo(&all);
	foreach(cell, sending.messages)
	{
		const Message *message = lfirst(cell);

		if (all.len + message->length > MOST_MEGABYTES * 1024 * 1024)
			ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
							errmsg("the notifications of this transaction exceed %d MB", MOST_MEGABYTES),
							errdetail("The cluster has several compute nodes."),
							errhint("Use several transactions, or send keys instead of rows.")));
		appendBinaryStringInfo(&all, message->text, (int) message->length);
	}
	initStringInfo(&out);
	kluster_append_bytes(&out, all.data, all.len);
	return out.data;
}

/* Each attempt has a new token, so the messenger aborts the row of one whose answer was lost. */
static void
attempt_announcement(void *values)
{
	uint64 token = kluster_new_token();

	if (kluster_await_lease() == 0)
		return;
	kluster_show_sender(token);
	sending.position = kluster_first_number(kluster_exchange(psprintf(
		"START TRANSACTION; " KLUSTER_TAKE_TURN KLUSTER_HOLD_LEASE
		"UPDATE kluster_turns SET newest = newest + @has_lease WHERE cluster_id = @cluster AND id = %u;"
		" SELECT newest INTO @position FROM kluster_turns WHERE cluster_id = @cluster AND id = %u;"
		" INSERT INTO kluster_notifications (cluster_id, position, comp_id, token, db_name, messages)"
		" SELECT @cluster, @position, @node, " UINT64_FORMAT ", %s FROM DUAL WHERE @has_lease;"
		" COMMIT; SELECT @position * @has_lease",
		KLUSTER_NOTIFY_TURN, KLUSTER_NOTIFY_TURN, KLUSTER_NOTIFY_TURN, token, (char *) values)));
	if (sending.position == 0)
		ereport(ERROR, (errcode(ERRCODE_CONNECTION_FAILURE),
						errmsg("this compute node has lost its lease on the metadata server"),
						errhint("Run the transaction again.")));
}

void
kluster_announce_notifications(void)
{
	/* What other compute nodes have committed before must not reach a new listener, and must reach one that stops. */
	if (sending.changes_listening && kluster_is_listener() && !kluster_needs_no_lease())
	{
		/* A compute node that joins begins with the notifications after that. */
		if (sending.begins_listening)
			(void) kluster_await_lease();
		kluster_await_delivery(PATIENCE_MILLISECONDS);
	}
	if (sending.messages == NIL || kluster_needs_no_lease())
		return;
	kluster_insist(attempt_announcement,
				   psprintf("%s, %s", kluster_name_literal(get_database_name(MyDatabaseId)),
							messages_literal()));
	kluster_fault("notify_pending");
}

static void
give_to_postgres(void)
{
	ListCell *cell;

	foreach(cell, sending.messages)
	{
		const Message *message = lfirst(cell);

		Async_Notify(message->text, message->text + strlen(message->text) + 1);
	}
}

/* The shards have committed. So the wait for the lock of PostgreSQL's queue must not end with a time-out. */
static void
queue_locally(void)
{
	int timeout = LockTimeout;

	if (sending.messages == NIL)
		return;
	give_to_postgres();
	LockTimeout = 0;
	LockSharedObject(DatabaseRelationId, InvalidOid, 0, AccessExclusiveLock);
	LockTimeout = timeout;
}

static void
mark_as_committed(void)
{
	char *sql = psprintf("UPDATE kluster_notifications SET state = 'committed' WHERE cluster_id = @cluster"
						 " AND position = " UINT64_FORMAT " AND comp_id = @node AND state = 'pending'",
						 sending.position);

	sending.is_marked = true;
	if (!kluster_try_exchange(sql, Max(kluster_failover_timeout, 5) * 1000))
		ereport(WARNING, (errmsg("the transaction is committed, but its notifications may be lost"),
						  errdetail("The metadata server does not answer.")));
	kluster_wake_peers();
}

void
kluster_send_notifications(bool has_ddl)
{
	if (sending.position == 0)
	{
		queue_locally();
		return;
	}
	if (!has_ddl)
		mark_as_committed();
	sending.has_turn = kluster_has_listeners() && kluster_await_turn(sending.position, PATIENCE_MILLISECONDS);
	if (sending.has_turn)
		queue_locally();
}

void
kluster_end_notifications(bool committed)
{
	if (committed && sending.position != 0 && !sending.is_marked)
		mark_as_committed();
	if (committed && sending.has_turn)
		kluster_pass_position(sending.position);
	if (committed && sending.stops_listening)
		kluster_show_listener(false);
	if (sending.distinct != NULL)
		kluster_show_sender(0);
	memset(&sending, 0, sizeof(sending));
}

void
kluster_refuse_prepared_notifications(void)
{
	give_to_postgres();
}
