/*
 * row_statement.c: utility statements about rows, which are not in the log: COPY, LOCK, TRUNCATE, VACUUM and CLUSTER.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "nodes/plannodes.h"
#include "tcop/utility.h"
#include "utils/snapmgr.h"

#include "cluster/locks/table_locks.h"
#include "definitions/keys/ddl_foreign_key.h"
#include "definitions/sequences/sequence.h"
#include "definitions/sequences/sequence_copy.h"
#include "definitions/statements/ddl_claim.h"
#include "definitions/statements/ddl_lock.h"
#include "definitions/statements/ddl_storage.h"
#include "definitions/statements/row_statement.h"

static void
lock_tables(KlusterCall *call)
{
	LockStmt *statement = castNode(LockStmt, call->planned->utilityStmt);
	LockStmt *rest = kluster_lock_tables(statement, call->context == PROCESS_UTILITY_TOPLEVEL);

	if (rest == NULL)
		kluster_complete_call(call, CMDTAG_LOCK_TABLE, 0);
	else
	{
		call->planned = copyObject(call->planned);
		call->planned->utilityStmt = (Node *) rest;
		kluster_pass_on(call);
	}
	/* The relations that PostgreSQL has locked itself. */
	if (statement->mode < ShareUpdateExclusiveLock)
		return;
	if (statement->nowait)
		kluster_spread_locks_at_once();
	else
		kluster_spread_locks();
}

static void
copy_with_identities(const KlusterCall *call)
{
	Node *statement = copyObject(call->planned->utilityStmt);

	if (kluster_is_storage_statement(statement))
		(void) kluster_adapt_storage_statement(statement);
	kluster_complete_call(call, CMDTAG_COPY,
						  kluster_copy_with_identities(castNode(CopyStmt, statement), call->source));
	CommandCounterIncrement();
}

/* PostgreSQL may commit in each of the two statements. The memory of the caller outlives this, but no snapshot does. */
static void
vacuum_and_analyze(KlusterCall *call)
{
	MemoryContext caller = CurrentMemoryContext;
	VacuumStmt *analysis;
	PlannedStmt *planned;
	bool needs_snapshot;

	planned = call->planned = copyObject(call->planned);
	analysis = kluster_remaining_analysis(castNode(VacuumStmt, planned->utilityStmt));
	if (!kluster_is_storage_statement(planned->utilityStmt) ||
		kluster_adapt_storage_statement(planned->utilityStmt))
		kluster_pass_on(call);
	if (analysis == NULL)
		return;
	MemoryContextSwitchTo(caller);
	planned->utilityStmt = (Node *) analysis;
	needs_snapshot = !ActiveSnapshotSet();
	if (needs_snapshot)
		PushActiveSnapshot(GetTransactionSnapshot());
	kluster_pass_on(call);
	if (needs_snapshot && ActiveSnapshotSet())
		PopActiveSnapshot();
}

static void
truncate_tables(void *argument)
{
	KlusterCall *call = argument;
	TruncateStmt *statement = castNode(TruncateStmt, call->planned->utilityStmt);

	PreventCommandIfReadOnly("TRUNCATE TABLE");
	kluster_check_truncate(statement);
	kluster_claim_truncated(statement);

	/* For a partitioned table, PostgreSQL's own check overlooks the referencing tables in the list that have no triggers. */
	if (statement->behavior != DROP_CASCADE && kluster_truncates_all_referencing(statement))
	{
		call->planned = copyObject(call->planned);
		castNode(TruncateStmt, call->planned->utilityStmt)->behavior = DROP_CASCADE;
	}
	kluster_pass_on(call);
}

bool
kluster_handle_rows(KlusterCall *call)
{
	Node *statement = call->planned->utilityStmt;

	if (!IsA(statement, CopyStmt) && !IsA(statement, VacuumStmt) && !IsA(statement, TruncateStmt) &&
		!IsA(statement, LockStmt) && !IsA(statement, ClusterStmt))
		return false;
	if (!kluster_is_in_cluster())
		return false;
	if (IsA(statement, CopyStmt) && kluster_copies_identities(castNode(CopyStmt, statement)))
	{
		copy_with_identities(call);
		return true;
	}
	if (IsA(statement, VacuumStmt))
	{
		vacuum_and_analyze(call);
		return true;
	}
	if (IsA(statement, LockStmt))
	{
		lock_tables(call);
		return true;
	}
	if (IsA(statement, TruncateStmt))
	{
		if (castNode(TruncateStmt, statement)->restart_seqs)
			kluster_restart_identities(truncate_tables, call);
		else
			truncate_tables(call);
		return true;
	}
	if (!kluster_is_storage_statement(statement))
		return false;
	if (IsA(statement, ClusterStmt) && castNode(ClusterStmt, statement)->relation == NULL)
		PreventInTransactionBlock(call->context == PROCESS_UTILITY_TOPLEVEL, "CLUSTER");
	call->planned = copyObject(call->planned);
	if (kluster_adapt_storage_statement(call->planned->utilityStmt))
		kluster_pass_on(call);
	else
		kluster_complete_call(call, CreateCommandTag(statement), 0);
	return true;
}
