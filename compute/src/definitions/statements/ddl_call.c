/*
 * ddl_call.c: a call of the hook for utility statements, and the statement that is being defined.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "commands/extension.h"
#include "foreign/foreign.h"
#include "miscadmin.h"
#include "nodes/plannodes.h"
#include "tcop/cmdtag.h"
#include "tcop/utility.h"

#include "base/ddl_settings.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_replay.h"
#include "definitions/roles/role_statement.h"
#include "definitions/statements/ddl_call.h"
#include "definitions/statements/ddl_event.h"
#include "definitions/statements/ddl_matview.h"
#include "table/table_shape.h"

KlusterDefining kluster_defining = {0};

bool
kluster_was_permitted(const KlusterCall *call)
{
	return kluster_replaying() && call->context == PROCESS_UTILITY_TOPLEVEL;
}

void
kluster_pass_on(const KlusterCall *call)
{
	KlusterRoleStatement role;
	PlannedStmt *planned = kluster_begin_role_statement(&role, call->planned, kluster_was_permitted(call));
	ProcessUtilityContext context = call->has_own_events || kluster_are_events_off()
										? kluster_silent_context(planned->utilityStmt, call->context)
										: call->context;

	if (kluster_defining.depth > 0 && !call->read_only)
		kluster_index_at_once(planned->utilityStmt, call->context == PROCESS_UTILITY_TOPLEVEL);
	call->next(planned, call->source, call->read_only, context, call->parameters, call->environment,
			   call->destination, call->completion);
	kluster_end_role_statement(&role);
}

void
kluster_execute_part(Node *statement)
{
	PlannedStmt *planned = makeNode(PlannedStmt);

	planned->commandType = CMD_UTILITY;
	planned->canSetTag = false;
	planned->utilityStmt = statement;
	planned->stmt_location = kluster_defining.current->planned->stmt_location;
	planned->stmt_len = kluster_defining.current->planned->stmt_len;
	standard_ProcessUtility(planned, kluster_defining.current->source, false, PROCESS_UTILITY_SUBCOMMAND,
							kluster_defining.current->parameters, kluster_defining.current->environment,
							None_Receiver, NULL);
}

bool
kluster_is_in_cluster(void)
{
	if (kluster_local_ddl || creating_extension || IsBinaryUpgrade || !IsTransactionState())
		return false;
	/* The trial of a snapshot (ddl_compaction.h). */
	if (!IsUnderPostmaster)
		return kluster_replaying();
	return OidIsValid(get_foreign_server_oid(KLUSTER_SERVER, true)) && kluster_can_follow();
}

Oid
kluster_named_relation(const RangeVar *name)
{
	return name == NULL ? InvalidOid : RangeVarGetRelid(name, NoLock, true);
}

void
kluster_complete_call(const KlusterCall *call, CommandTag tag, uint64 rows)
{
	if (call->completion != NULL)
		SetQueryCompletion(call->completion, tag, rows);
}

void
kluster_execute_instead(Node *statement)
{
	KlusterCall call = *kluster_defining.current;

	call.planned = copyObject(call.planned);
	call.planned->utilityStmt = statement;
	kluster_pass_on(&call);
}
