/*
 * state.c: keeps and closes the connections of this backend.
 */
#include "postgres.h"

#include <sys/socket.h>

#include "storage/ipc.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "remote/connections/kept.h"
#include "remote/connections/state.h"

void (*kluster_before_exit)(void) = NULL;

static HTAB *cache = NULL;
static KlusterConnection *first_to_metadata = NULL;
static bool has_used_metadata = false; /* in this transaction */

static void
drop_all(int code, Datum argument)
{
	HASH_SEQ_STATUS scan;
	KlusterConnection *connection;

	kluster_before_exit();
	hash_seq_init(&scan, cache);
	while ((connection = hash_seq_search(&scan)) != NULL)
		kluster_drop(connection);
}

KlusterConnection *
kluster_cached_connection(KlusterPurpose purpose, uint32 shard)
{
	KlusterConnection lookup;
	KlusterConnection *connection;
	bool found;

	if (cache == NULL)
	{
		HASHCTL control = {.keysize = sizeof(lookup.key),
						   .entrysize = sizeof(KlusterConnection),
						   .hcxt = TopMemoryContext};

		cache = hash_create("kluster connections", 16, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
		before_shmem_exit(drop_all, (Datum) 0);
	}
	memset(&lookup.key, 0, sizeof(lookup.key));
	lookup.key.purpose = purpose;
	lookup.key.shard = shard;
	connection = hash_search(cache, &lookup.key, HASH_ENTER, &found);
	if (!found)
	{
		memset((char *) connection + sizeof(connection->key), 0,
			   sizeof(*connection) - sizeof(connection->key));
		connection->wait_socket = PGINVALID_SOCKET;
	}
	if (purpose == KLUSTER_METADATA)
		has_used_metadata = true;
	if (purpose == KLUSTER_METADATA && shard == 0)
		first_to_metadata = connection;
	if (!kluster_end_rest(&connection->rest))
		kluster_drop(connection);
	return connection;
}

void
kluster_each_connection(void (*visit)(KlusterConnection *connection, void *argument), void *argument)
{
	HASH_SEQ_STATUS scan;
	KlusterConnection *connection;

	if (cache == NULL)
		return;
	hash_seq_init(&scan, cache);
	while ((connection = hash_seq_search(&scan)) != NULL)
		visit(connection, argument);
}

void
kluster_assert_state(const KlusterConnection *connection)
{
	if (connection->mysql == NULL)
		KLUSTER_ASSERT(!connection->in_reply && connection->rows == NULL && connection->running == NULL);
	if (connection->active)
		KLUSTER_ASSERT((connection->key.purpose == KLUSTER_DATA ||
						(connection->key.purpose == KLUSTER_SNAPSHOT && !connection->written)) &&
					   connection->level >= 1);
	else
		KLUSTER_ASSERT(!connection->begun && !connection->written && !connection->has_snapshot);
	if (connection->begun)
		KLUSTER_ASSERT(connection->depth >= 1 && connection->xid[0] != '\0');
	else
		KLUSTER_ASSERT(connection->depth == 0);
}

void
kluster_free_rows(KlusterConnection *connection)
{
	if (connection->rows != NULL)
	{
		/* mysql_free_result would read all remaining rows if the result still had its connection. */
		connection->rows->handle = NULL;
		mysql_free_result(connection->rows);
	}
	connection->rows = NULL;
	connection->running = NULL;
}

void
kluster_drop(KlusterConnection *connection)
{
	kluster_note_closing(&connection->rest);
	if (connection->wait_set != NULL)
		FreeWaitEventSet(connection->wait_set);
	connection->wait_set = NULL;
	connection->wait_socket = PGINVALID_SOCKET;
	kluster_free_rows(connection);
	connection->stream = NULL;
	if (connection->mysql != NULL)
	{
		/* mysql_close() sends a message, and would wait if a lost server has not received the statement yet. */
		if (connection->in_reply)
			(void) shutdown(mysql_get_socket(connection->mysql), SHUT_RDWR);
		mysql_close(connection->mysql);
	}
	connection->mysql = NULL;
	kluster_forget_kept(connection->kept);
	connection->kept = NULL;
	connection->statement_room = 0;
	connection->in_reply = false;
	connection->waits = 0;
	connection->explained = 0;
	connection->lock_seconds = 0;
	connection->has_shard_keys = false;
	kluster_forget_later(connection);
}

void
kluster_rest(KlusterConnection *connection)
{
	if (connection->mysql == NULL || connection->in_reply || connection->has_user_locks ||
		(connection->mysql->server_status & SERVER_STATUS_IN_TRANS) != 0)
		return;
	if (!kluster_begin_rest(&connection->rest, mysql_get_socket(connection->mysql)))
		kluster_drop(connection);
}

static void
rest_after_transaction(KlusterConnection *connection, void *argument)
{
	if (connection->key.purpose != KLUSTER_METADATA)
		return;
	connection->has_user_locks = false;
	/* Rows that nobody has wanted to the end. */
	if (connection->in_reply && connection->stream == NULL)
		kluster_drop(connection);
	kluster_rest(connection);
}

void
kluster_rest_metadata(void)
{
	if (first_to_metadata != NULL)
		kluster_rest(first_to_metadata);
}

void
kluster_rest_all(void)
{
	if (has_used_metadata && MyProcPort != NULL)
		kluster_each_connection(rest_after_transaction, NULL);
	has_used_metadata = false;
}

uint64
kluster_connection_number(KlusterConnection *connection)
{
	return connection->number;
}

MYSQL *
kluster_mysql(KlusterConnection *connection)
{
	return connection->mysql;
}

void
kluster_forget_later(KlusterConnection *connection)
{
	if (connection->later != NULL)
		pfree(connection->later);
	connection->later = NULL;
}

void
kluster_blame(KlusterConnection *connection, const KlusterBlame *blame)
{
	connection->blame = blame == NULL ? (KlusterBlame){NULL, InvalidOid, NULL} : *blame;
}

void
kluster_forget_failure(KlusterConnection *connection)
{
	if (connection->failure != NULL)
		FreeErrorData(connection->failure);
	connection->failure = NULL;
}
