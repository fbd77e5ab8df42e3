/*
 * succession.c: seats as user locks of MySQL.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "base/ddl_settings.h"
#include "base/wait_note.h"
#include "remote/connections/failure.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "remote/statements/succession.h"
#include "topology/topology.h"

static char *
lock_of(const KlusterConnection *connection, int seat)
{
	return psprintf("'kluster seat %u %d %u %u %d'", kluster_topology()->comp_id, MyProcPid,
					kluster_own_mark(), connection->key.shard, seat);
}

static bool
is_true(KlusterConnection *connection, const char *sql)
{
	kluster_execute(connection, sql, NULL);
	return connection->truths == 1;
}

void
kluster_take_seat(KlusterConnection *connection, int seat, const char *settings)
{
	char *lock = lock_of(connection, seat);
	char *take = psprintf("SELECT IS_USED_LOCK(%s) <=> CONNECTION_ID() OR GET_LOCK(%s, 0)", lock, lock);

	if (is_true(connection, settings == NULL ? take : psprintf("%s; %s", settings, take)))
		return;
	/* It fails if the session has just ended. */
	(void) kluster_try_execute(connection, psprintf("KILL IS_USED_LOCK(%s)", lock), kluster_cleanup_end());
	if (connection->mysql == NULL)
		kluster_fail(connection, take);
	if (!is_true(connection, psprintf("SELECT GET_LOCK(%s, %d)", lock, kluster_ddl_lock_timeout)))
		ereport(ERROR,
				(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				 errmsg("an interrupted DDL statement has not ended on shard %u", connection->key.shard),
				 errhint("Try again later.")));
}

void
kluster_clear_seat(KlusterConnection *connection, int seat)
{
	kluster_take_seat(connection, seat, NULL);
	kluster_execute(connection, psprintf("DO RELEASE_LOCK(%s)", lock_of(connection, seat)), NULL);
}

KlusterConnection *
kluster_seated_connection(uint32 shard)
{
	KlusterConnection *connection = kluster_ddl_connection(shard);

	kluster_take_seat(connection, KLUSTER_DDL_SEAT, NULL);
	return connection;
}
