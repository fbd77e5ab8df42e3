/*
 * kept.c: the statements that a connection remembers.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/memutils.h"

#include "remote/connections/kept.h"

/* Number of statements that a connection remembers. A server has at most 16382 prepared statements (max_prepared_stmt_count). */
#define MOST_STATEMENTS 12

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
	kept->uses = 0;
}

static void
forget(MYSQL *mysql, KlusterKept *kept)
{
	kluster_close_kept(mysql, kept);
	if (kept->sql != NULL)
		pfree(kept->sql);
	memset(kept, 0, sizeof(*kept));
}

void
kluster_forget_kept(KlusterKept *all)
{
	for (int i = 0; all != NULL && i < MOST_STATEMENTS; i++)
		forget(NULL, &all[i]);
}

KlusterKept *
kluster_find_kept(KlusterKept **all, MYSQL *mysql, const char *sql)
{
	uint32 hash = hash_bytes((const unsigned char *) sql, (int) strlen(sql));
	KlusterKept *oldest;

	if (*all == NULL)
		*all = MemoryContextAllocZero(TopMemoryContext, sizeof(KlusterKept) * MOST_STATEMENTS);
	oldest = *all;
	for (int i = 0; i < MOST_STATEMENTS; i++)
	{
		KlusterKept *kept = &(*all)[i];

		if (kept->sql != NULL && kept->hash == hash && strcmp(kept->sql, sql) == 0)
			return kept;
		if (kept->used_at < oldest->used_at)
			oldest = kept;
	}
	forget(mysql, oldest);
	oldest->sql = MemoryContextStrdup(TopMemoryContext, sql);
	oldest->hash = hash;
	return oldest;
}
