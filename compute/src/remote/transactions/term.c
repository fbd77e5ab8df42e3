/*
 * term.c: keeps a transaction from committing on the word of a former primary.
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "access/xact.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "base/shared_memory.h"
#include "remote/connections/failure.h"
#include "remote/connections/state.h"
#include "remote/connections/wire.h"
#include "remote/statements/contention.h"
#include "remote/statements/metadata.h"
#include "remote/statements/statement.h"
#include "remote/transactions/term.h"
#include "topology/topology.h"

#define TERM_TABLE "kunlun_sysdb.kluster_term"

/* Shards that share a place are only asked more often. */
#define PLACES 4096

/* Two rounds are enough, unless further failovers come between. */
#define MOST_ROUNDS 20

typedef struct Term
{
	uint32 shard;
	uint64 version; /* of the topology when it was read */
	uint64 number;	/* it may be higher by now; 0: not known */
} Term;

typedef struct Shared
{
	slock_t lock;
	Term terms[PLACES];
} Shared;

typedef struct Server
{
	uint32 shard;
	char *host;
	uint16 port;
} Server;

static Shared *shared = NULL;

/* The Servers on which this transaction relies, in its memory. */
static List *relied = NIL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster terms", sizeof(Shared), &found);
	if (found)
		return;
	memset(shared, 0, sizeof(Shared));
	SpinLockInit(&shared->lock);
}

void
kluster_term_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
}

static uint64
known_term(uint32 shard)
{
	Term term;

	SpinLockAcquire(&shared->lock);
	term = shared->terms[shard % PLACES];
	SpinLockRelease(&shared->lock);
	return term.shard == shard && term.version == kluster_topology_version() ? term.number : 0;
}

static bool
lacks_table(KlusterConnection *connection)
{
	return kluster_error_code(connection) == ER_NO_SUCH_TABLE;
}

/*
 * If the row stays as it is, nothing is logged, so no acknowledgement is needed. A read-only server refuses it nevertheless: after a restart,
 * a former primary has terms that nobody has acknowledged.
 */
static void
attempt_raise(void *argument)
{
	Term *term = argument;
	char *sql =
		psprintf("INSERT INTO " TERM_TABLE " VALUES (1, " UINT64_FORMAT ", @@server_uuid)"
				 " ON DUPLICATE KEY UPDATE term = GREATEST(term + (server <> @@server_uuid), " UINT64_FORMAT
				 "), server = @@server_uuid",
				 term->number, term->number);
	KlusterConnection *connection;

	term->version = kluster_topology_version();
	connection = kluster_ddl_connection(term->shard);
	if (!kluster_execute_unless(connection, sql, NULL, lacks_table))
	{
		kluster_execute(connection,
						"CREATE TABLE IF NOT EXISTS " TERM_TABLE " (id tinyint NOT NULL PRIMARY KEY,"
						" term bigint unsigned NOT NULL, server binary(36) NOT NULL)",
						NULL);
		kluster_execute(connection, sql, NULL);
	}
	term->number = kluster_number_of(kluster_value(connection, "SELECT term FROM " TERM_TABLE));
}

/* Returns the term that the shard has then. */
static uint64
raise_term(uint32 shard, uint64 least)
{
	KlusterConnection *connection = kluster_cached_connection(KLUSTER_DDL, shard);
	bool was_open = connection->mysql != NULL;
	Term term = {shard, .number = least};

	kluster_insist(attempt_raise, &term);
	/* Most sessions never need it again. */
	if (!was_open)
		kluster_drop(connection);
	SpinLockAcquire(&shared->lock);
	shared->terms[shard % PLACES] = term;
	SpinLockRelease(&shared->lock);
	return term.number;
}

static uint64
agree(const List *shards, bool asks_all)
{
	uint64 highest = 1;

	KLUSTER_ASSERT(shards != NIL);
	for (int round = 0; round < MOST_ROUNDS; round++)
	{
		uint64 lowest = PG_UINT64_MAX;
		const ListCell *cell;

		foreach(cell, shards)
		{
			uint64 term = asks_all ? 0 : known_term(lfirst_oid(cell));

			if (term < highest)
				term = raise_term(lfirst_oid(cell), highest);
			highest = Max(highest, term);
			lowest = Min(lowest, term);
		}
		if (lowest == highest)
			return highest;
	}
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("the primaries of the shards have changed again and again"),
					errhint("Run the transaction again.")));
}

uint64
kluster_agree_on_term(const List *shards)
{
	return agree(shards, false);
}

static void
forget_servers(void *argument)
{
	relied = NIL;
}

void
kluster_rely_on(const KlusterConnection *connection)
{
	static MemoryContextCallback forget = {forget_servers};
	MemoryContext caller;
	Server *server;
	ListCell *cell;

	foreach(cell, relied)
		if (((const Server *) lfirst(cell))->shard == connection->key.shard)
			return;
	caller = MemoryContextSwitchTo(TopTransactionContext);
	server = palloc(sizeof(Server));
	*server = (Server){connection->key.shard, pstrdup(connection->host), connection->port};
	relied = lappend(relied, server);
	if (list_length(relied) == 1)
		MemoryContextRegisterResetCallback(TopTransactionContext, &forget);
	MemoryContextSwitchTo(caller);
}

static void
require_primary(const Server *server)
{
	const KlusterShard *shard = kluster_find_shard(kluster_topology(), server->shard);

	if (shard == NULL || shard->primary == NULL || shard->primary->port != server->port ||
		strcmp(shard->primary->host, server->host) != 0)
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("shard %u has got another primary since this transaction has checked its rows",
							   server->shard),
						errhint("Run the transaction again.")));
}

static bool
has_term(KlusterConnection *writer, uint64 term)
{
	char *sql = psprintf("SELECT COUNT(*) FROM " TERM_TABLE " WHERE id = 1 AND term = " UINT64_FORMAT, term);
	KlusterConnection *connection;

	/* A prepared branch has left its session. After any failure, the shard is asked in the slower way. */
	if (writer->prepared == KLUSTER_PREPARED)
		return kluster_try_execute(writer, sql, 0) && writer->truths == 1;

	/* Above READ COMMITTED, the branch would read an old row or keep it locked. */
	connection = IsolationUsesXactSnapshot() ? kluster_ddl_connection(writer->key.shard) : writer;
	return kluster_execute_unless(connection, sql, NULL, lacks_table) && connection->truths == 1;
}

static List *
shards_with(const List *writers)
{
	List *shards = NIL;
	const ListCell *cell;

	foreach(cell, writers)
		shards = lappend_oid(shards, ((const KlusterConnection *) lfirst(cell))->key.shard);
	foreach(cell, relied)
		shards = list_append_unique_oid(shards, ((const Server *) lfirst(cell))->shard);
	return shards;
}

void
kluster_announce_terms(const List *writers)
{
	List *shards = shards_with(writers);

	if (writers != NIL && list_length(shards) > 1)
		(void) agree(shards, false);
}

void
kluster_confirm_terms(const List *writers)
{
	List *shards = shards_with(writers);
	const ListCell *cell;

	if (writers == NIL)
		return;
	foreach(cell, list_length(shards) > list_length(writers) ? writers : NIL)
		if (!has_term(lfirst(cell), agree(shards, false)))
			(void) agree(shards, true);

	/* Last, because the terms are those of the present primaries. */
	foreach(cell, relied)
		require_primary(lfirst(cell));
}
