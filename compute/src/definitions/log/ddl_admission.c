/*
 * ddl_admission.c: lets new clients wait until this compute node has applied the definitions log.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"
#include "utils/acl.h"
#include "utils/snapmgr.h"
#include "utils/timestamp.h"

#include "definitions/log/ddl_failure.h"
#include "definitions/log/ddl_replay.h"
#include "base/ddl_settings.h"
#include "definitions/log/ddl_shared.h"
#include "remote/connections/fence.h"

static void
refuse(void)
{
	ereport(FATAL, (errcode(ERRCODE_CANNOT_CONNECT_NOW),
					errmsg("this compute node has not applied all DDL of the cluster yet"),
					errhint("Try again later, or connect to another compute node.")));
}

/*
 * Lets a client wait until this compute node has applied all definitions that existed at its start.
 * Superusers need not wait, because they may have to find the cause of a problem. After a failed login the
 * client is told to try again, because a later log entry may create the user.
 */
void
kluster_admit(const char *user, int status)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), kluster_admission_timeout * 1000L);
	KlusterDdlProgress progress = kluster_ddl_progress();

	/* The entry that creates the user may have been applied during the login. */
	if (progress.following && progress.following_since < MyStartTimestamp)
		return;
	if (status != STATUS_OK && kluster_can_follow())
		refuse();
	if (status != STATUS_OK)
		return;
	if (superuser_arg(get_role_oid(user, true)) || !kluster_can_follow())
		return;
	while (!kluster_ddl_progress().following || !kluster_is_in_step())
	{
		if (GetCurrentTimestamp() >= until || kluster_ddl_has_given_up())
			refuse();
		CHECK_FOR_INTERRUPTS();
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, 50, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
	}
}

void
kluster_keep_clients_out(void)
{
	kluster_ddl_note_restoring();
	StartTransactionCommand();
	SPI_connect();
	PushActiveSnapshot(GetTransactionSnapshot());
	/* PostgreSQL 18 also lists the sessions that wait for their admission. */
	if (SPI_execute(
			"SELECT pg_terminate_backend(s.pid) FROM pg_stat_activity s LEFT JOIN pg_roles r ON r.oid = s.usesysid"
			" WHERE s.backend_type = 'client backend' AND r.rolsuper IS NOT TRUE"
			" AND s.state IS DISTINCT FROM 'starting'",
			false, 0) != SPI_OK_SELECT)
		elog(ERROR, "cannot end the sessions of clients");
	PopActiveSnapshot();
	SPI_finish();
	CommitTransactionCommand();
}
