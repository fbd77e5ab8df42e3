/*
 * kept.c: chooses the statements that a connection keeps prepared.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/memutils.h"

#include "remote/connections/kept.h"

/* Each needs some tens of kB on the server. */
#define MOST_STATEMENTS 64

/* Statements without a place are counted by their hash. Those with the same counter only delay each other. */
#define COUNTERS 512

/*
 * A statement loses its place only if so many others have run since its last use. Otherwise a session with more statements than
 * places would prepare one for each execution.
 */
#define IDLE_STATEMENTS 2000

struct KlusterKeptSet
{
	MYSQL *mysql;
	int room;
	uint64 statements;
	KlusterKept places[MOST_STATEMENTS];
	uint32 hashes[COUNTERS];
	uint16 uses[COUNTERS];
};

/*
 * mysql_stmt_close() makes the socket blocking. Then reading from an encrypted connection could not be interrupted, so this is
 * undone.
 */
void
kluster_close_kept(MYSQL *mysql, KlusterKept *kept)
{
	if (kept->statement != NULL)
		mysql_stmt_close(kept->statement);
	if (kept->statement != NULL && mysql != NULL)
		(void) pg_set_noblock(mysql_get_socket(mysql));
	kept->statement = NULL;
	kept->is_prepared = false;
}

static void
forget(MYSQL *mysql, KlusterKept *kept)
{
	kluster_close_kept(mysql, kept);
	if (kept->sql != NULL)
		pfree(kept->sql);
	memset(kept, 0, sizeof(*kept));
}

KlusterKeptSet *
kluster_begin_kept(MYSQL *mysql, int room)
{
	KlusterKeptSet *set = MemoryContextAllocZero(TopMemoryContext, sizeof(KlusterKeptSet));

	set->mysql = mysql;
	set->room = Min(room, MOST_STATEMENTS);
	return set;
}

void
kluster_forget_kept(KlusterKeptSet *set)
{
	if (set == NULL)
		return;
	for (int i = 0; i < set->room; i++)
		forget(NULL, &set->places[i]);
	pfree(set);
}

static int
count_use(KlusterKeptSet *set, uint32 hash)
{
	int counter = (int) (hash % COUNTERS);

	if (set->hashes[counter] != hash)
		set->uses[counter] = 0;
	set->hashes[counter] = hash;
	set->uses[counter] = Min(set->uses[counter] + 1, PG_UINT16_MAX);
	return set->uses[counter];
}

KlusterKept *
kluster_find_kept(KlusterKeptSet *set, const char *sql, int length, int threshold)
{
	uint32 hash = hash_bytes((const unsigned char *) sql, length);
	KlusterKept *oldest = set->places;

	set->statements++;
	for (KlusterKept *kept = set->places; kept < set->places + set->room; kept++)
	{
		if (kept->hash == hash && kept->sql != NULL && strcmp(kept->sql, sql) == 0)
		{
			kept->used_at = set->statements;
			return kept;
		}
		if (kept->used_at < oldest->used_at)
			oldest = kept;
	}
	/* A threshold of 1 asks for all statements. */
	if (set->room == 0 || count_use(set, hash) < threshold ||
		(oldest->sql != NULL && threshold > 1 && set->statements - oldest->used_at < IDLE_STATEMENTS))
		return NULL;
	forget(set->mysql, oldest);
	oldest->sql = MemoryContextStrdup(TopMemoryContext, sql);
	oldest->hash = hash;
	oldest->used_at = set->statements;
	return oldest;
}
