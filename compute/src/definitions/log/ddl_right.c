/*
 * ddl_right.c: the definitions lock (see ddl_right.h).
 */
#include "postgres.h"

#include "remote/connection.h"
#include "definitions/log/ddl_right.h"
#include "definitions/log/ddl_store.h"

static struct
{
	uint64 session; /* number of the connection that has it; 0: none */
	uint64 token;	/* of the transaction; 0: nothing is written yet */
	uint64 newest;	/* entry of the log when the transaction began to define */
} right;

static uint64
session_now(void)
{
	return kluster_connection_number(kluster_metadata_connection());
}

void
kluster_right_take(void)
{
	right.session = kluster_store_lock();
	right.token = 0;
}

void
kluster_right_begin(uint64 token, uint64 newest)
{
	right.token = token;
	right.newest = newest;
}

bool
kluster_right_is_lost(void)
{
	return session_now() != right.session;
}

bool
kluster_right_keep(int intents)
{
	uint64 session;
	bool committed;

	if (!kluster_right_is_lost())
		return false;
	/* When this returns, the statements of the lost session have ended. */
	session = kluster_store_lock();
	kluster_store_lock_older();
	committed = kluster_store_has(right.token);
	if (!committed &&
		(kluster_store_newest() != right.newest || kluster_store_count_intents(right.token) < intents))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("the DDL was not executed: another session has run DDL meanwhile"),
						errdetail("The connection to the metadata server was lost."), errhint("Try again.")));
	right.session = session;
	return committed;
}

void
kluster_fail_without_right(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_CONNECTION_FAILURE), errmsg("the connection to the metadata server was lost")));
}

void
kluster_right_give_back(void)
{
	right.session = 0;
	kluster_store_unlock();
}
