/*
 * ddl_obstacle.c: removes obstacles to entries of the log (see ddl_obstacle.h).
 */
#include "postgres.h"

#include <signal.h>

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "storage/procarray.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"

#include "base/compat.h"
#include "base/elevation.h"
#include "cluster/deadlocks/local_waits.h"
#include "definitions/log/ddl_obstacle.h"
#include "definitions/log/ddl_text.h"

#define TEMPORARY_SCHEMA " pg_temp_"

/* In ms; time for a session to end and to drop its temporary objects. */
#define ENDING_MILLISECONDS 5000

/* The caller ends with SPI_finish(). */
static void
query(const char *sql)
{
	SPI_connect();
	if (SPI_execute(sql, false, 0) < 0)
		elog(ERROR, "cannot prepare for an entry of the DDL log");
}

/*
 * Only superusers may set a parameter that no loaded library has defined. The session of the entry may have loaded one, by a
 * call of any of its functions.
 */
static void
load_libraries(void)
{
	query(psprintf("SELECT DISTINCT probin FROM pg_proc WHERE probin IS NOT NULL AND oid >= %u",
				   FirstUnpinnedObjectId));
	for (uint64 i = 0; i < SPI_processed; i++)
		load_file(SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 1), false);
	SPI_finish();
}

static bool
sets_unknown_parameter(Node *statement)
{
	ListCell *cell;

	foreach(cell, kluster_set_clauses(statement))
	{
		const char *name = lfirst_node(VariableSetStmt, cell)->name;

		if (lfirst_node(VariableSetStmt, cell)->kind == VAR_RESET_ALL)
			return true;
		if (name != NULL && strchr(name, '.') != NULL &&
			(GetConfigOption(name, true, false) == NULL ||
			 (GetConfigOptionFlags(name, true) & GUC_CUSTOM_PLACEHOLDER) != 0))
			return true;
	}
	return false;
}

static void
end_owner_of_schema(int number)
{
	const PGPROC *owner = kluster_owner_of_temporary_schema(number);
	int pid = owner == NULL ? 0 : owner->pid;

	if (pid == 0 || owner->databaseId != MyDatabaseId || !OidIsValid(owner->tempNamespaceId))
		return;
	ereport(LOG,
			(errmsg("ending session %d, because its temporary objects prevent DDL of the cluster", pid)));
	(void) kill(pid, SIGTERM);
}

/* The role owned nothing where the entry was made, so it can own only temporary objects here. */
static void
end_sessions_of_owner(Oid role)
{
	query(psprintf("SELECT pg_terminate_backend(pid, %d) FROM pg_stat_activity s WHERE usesysid = %u"
				   " AND backend_type = 'client backend' AND EXISTS (SELECT FROM pg_shdepend"
				   " WHERE refobjid = s.usesysid AND dbid = s.datid AND deptype = 'o')",
				   ENDING_MILLISECONDS, role));
	SPI_finish();
}

/*
 * The first compute node has checked the rows of a domain. Here PostgreSQL would check temporary tables, which it cannot read,
 * and materialized views, which may have other rows by now. It finds them by their dependencies.
 */
static void
hide_columns_of_domains(bool hides)
{
	query(psprintf(
		"UPDATE pg_depend SET refclassid = %u FROM pg_type, pg_class WHERE refclassid = %u AND refobjid = pg_type.oid"
		" AND typtype = 'd' AND classid = %u AND objid = pg_class.oid AND (relpersistence = 't' OR relkind = 'm')",
		hides ? InvalidOid : TypeRelationId, hides ? TypeRelationId : InvalidOid, RelationRelationId));
	SPI_finish();
}

void
kluster_restore_way(Node *statement)
{
	KlusterElevation elevation;

	if (!IsA(statement, AlterDomainStmt))
		return;
	elevation = kluster_elevate();
	PushActiveSnapshot(GetTransactionSnapshot());
	hide_columns_of_domains(false);
	PopActiveSnapshot();
	kluster_end_elevation(&elevation);
}

void
kluster_end_temporary_users(void)
{
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	query(
		"SELECT DISTINCT substr(nspname, 9) FROM pg_namespace n JOIN pg_depend ON refobjid = n.oid AND refclassid = n.tableoid"
		" WHERE pg_is_other_temp_schema(n.oid) AND nspname ~ '^pg_temp_'");
	for (uint64 i = 0; i < SPI_processed; i++)
		end_owner_of_schema(atoi(SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 1)));
	SPI_finish();
	PopActiveSnapshot();
	CommitTransactionCommand();
}

void
kluster_clear_way(Node *statement)
{
	bool needs_libraries = sets_unknown_parameter(statement);
	KlusterElevation elevation = kluster_elevate();
	ListCell *cell;

	if (needs_libraries)
		load_libraries();
	if (IsA(statement, AlterDomainStmt))
		hide_columns_of_domains(true);
	if (IsA(statement, DropRoleStmt))
		foreach(cell, castNode(DropRoleStmt, statement)->roles)
			end_sessions_of_owner(get_rolespec_oid(lfirst(cell), true));
	kluster_end_elevation(&elevation);
}

/* Works in every language of messages. */
static bool
has_number(char *text, int number)
{
	while ((text = strpbrk(text, "0123456789")) != NULL)
		if (strtol(text, &text, 10) == number)
			return true;
	return false;
}

/*
 * The failure of the applier does not end a deadlock, because its holder keeps the locks. PostgreSQL checks each wait only once,
 * so it would choose the applier in every attempt.
 */
static void
end_waits_in_cycle(char *cycle)
{
	const PGPROC *holder = MyProc->lockGroupLeader;
	List *waits = holder == NULL ? NIL : kluster_local_waits();
	ListCell *cell;

	foreach(cell, waits)
	{
		const KlusterLocalWait *wait = lfirst(cell);

		if (list_member_int(wait->blockers, holder->pid) && has_number(cycle, wait->pid))
			kluster_end_local_wait(wait);
	}
}

/* Only the detail of the error tells which objects depend on the one that is dropped or changed. */
void
kluster_end_sessions_in_way(const ErrorData *failure)
{
	if (failure->sqlerrcode == ERRCODE_T_R_DEADLOCK_DETECTED && failure->detail != NULL)
		end_waits_in_cycle(failure->detail);
	if (failure->detail == NULL || (failure->sqlerrcode != ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST &&
									failure->sqlerrcode != ERRCODE_FEATURE_NOT_SUPPORTED))
		return;
	for (const char *name = failure->detail; (name = strstr(name, TEMPORARY_SCHEMA)) != NULL; name++)
		end_owner_of_schema(atoi(name + strlen(TEMPORARY_SCHEMA)));
}
