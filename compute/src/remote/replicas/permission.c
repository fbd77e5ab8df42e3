/*
 * permission.c: the parameters for reads from replicas, and the statements that may use them (see permission.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/guc.h"

#include "remote/replicas/permission.h"
#include "topology/freshness.h"

/* In ms. The lag of a replica that has everything is up to two pauses of the watcher. */
#define LEAST_LAG 200
#define MOST_LAG (24 * 3600 * 1000)

/* A server may still be executing a commit whose connection was lost. */
#define UNKNOWN_FOR (10 * KLUSTER_SECOND)

typedef enum OwnWrites
{
	OF_POOLED_ROLE,
	OF_SESSION,
	OF_ROLE
} OwnWrites;

int kluster_read_from = KLUSTER_FROM_PRIMARY;
int kluster_max_replica_lag = 1000;

static int own_writes = OF_POOLED_ROLE;
static bool may_be_pooled = false;
static bool needs_primaries = false;

/* The start of the last utility statement that needs the primaries. It can have several transactions. */
static TimestampTz utility_start = 0;

static const struct config_enum_entry sources[] = {
	{"primary", KLUSTER_FROM_PRIMARY, false},
	{"replicas", KLUSTER_FROM_REPLICAS, false},
	{"any", KLUSTER_FROM_ANY, false},
	{NULL, 0, false},
};

static const struct config_enum_entry writers[] = {
	{"auto", OF_POOLED_ROLE, false},
	{"session", OF_SESSION, false},
	{"role", OF_ROLE, false},
	{NULL, 0, false},
};

void
kluster_define_replica_settings(void)
{
	DefineCustomEnumVariable("kluster.read_from", "The nodes of a shard that serve queries.", NULL,
							 &kluster_read_from, KLUSTER_FROM_PRIMARY, sources, PGC_USERSET, 0, NULL, NULL,
							 NULL);
	DefineCustomIntVariable("kluster.max_replica_lag", "A replica that is further behind serves no queries.",
							NULL, &kluster_max_replica_lag, 1000, LEAST_LAG, MOST_LAG, PGC_USERSET,
							GUC_UNIT_MS, NULL, NULL, NULL);
	DefineCustomEnumVariable("kluster.own_writes", "Whose writes a replica must have to serve this session.",
							 NULL, &own_writes, OF_POOLED_ROLE, writers, PGC_USERSET, 0, NULL, NULL, NULL);
}

void
kluster_note_client(bool is_on_socket)
{
	may_be_pooled = is_on_socket;
}

/* Background workers have no client, but the settings of their database. */
bool
kluster_may_use_replicas(void)
{
	return kluster_read_from != KLUSTER_FROM_PRIMARY && !needs_primaries && !IsolationUsesXactSnapshot() &&
		   MyProcPort != NULL && utility_start != GetCurrentStatementStartTimestamp();
}

void
kluster_keep_to_primaries(void)
{
	needs_primaries = true;
}

void
kluster_permit_query(const QueryDesc *query)
{
	const PlannedStmt *statement = query->plannedstmt;

	if (statement->commandType != CMD_SELECT || statement->hasModifyingCTE || statement->rowMarks != NIL ||
		(query->dest != NULL && query->dest->mydest == DestIntoRel))
		needs_primaries = true;
}

/* The statements that these contain come here themselves. */
void
kluster_permit_utility(const Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CallStmt:
		case T_ClosePortalStmt:
		case T_DeallocateStmt:
		case T_DeclareCursorStmt:
		case T_DoStmt:
		case T_ExecuteStmt:
		case T_ExplainStmt:
		case T_FetchStmt:
		case T_PrepareStmt:
		case T_TransactionStmt:
		case T_VariableSetStmt:
		case T_VariableShowStmt:
			break;
		case T_CopyStmt:
			needs_primaries = needs_primaries || ((const CopyStmt *) statement)->is_from;
			break;
		default:
			needs_primaries = true;
			utility_start = GetCurrentStatementStartTimestamp();
	}
}

void
kluster_reset_permission(void)
{
	needs_primaries = false;
}

/* Also while no replicas are used, because the session may turn them on afterwards. */
void
kluster_note_own_write(KlusterConnection *branch)
{
	bool is_unknown = branch->mysql == NULL && branch->prepared == KLUSTER_ENDING;
	int64 time = kluster_clock() + (is_unknown ? UNKNOWN_FOR : 0);

	branch->written_at = Max(branch->written_at, time);
	if (MyProcPort != NULL)
		kluster_note_role_write(GetAuthenticatedUserId(), branch->key.shard, time);
}

int64
kluster_own_writes_at(uint32 shard)
{
	if (own_writes == OF_ROLE || (own_writes == OF_POOLED_ROLE && may_be_pooled))
		return kluster_role_written_at(GetAuthenticatedUserId(), shard);
	return kluster_cached_connection(KLUSTER_DATA, shard)->written_at;
}
