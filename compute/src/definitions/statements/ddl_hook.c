/*
 * ddl_hook.c: intercepts utility statements and applies schema changes to the whole cluster. Tables become
 * sharded tables, and the other compute nodes apply the same statements.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "commands/defrem.h"
#include "commands/prepare.h"
#include "miscadmin.h"
#include "nodes/plannodes.h"
#include "storage/lmgr.h"
#include "tcop/cmdtag.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "base/relation_facts.h"
#include "cluster/locks/table_locks.h"
#include "constraints/deferred_key.h"
#include "definitions/distribution/request.h"
#include "definitions/distribution/whole_table.h"
#include "definitions/indexes/reindex.h"
#include "definitions/indexes/stamp_upgrade.h"
#include "definitions/keys/ddl_unique.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_entry.h"
#include "definitions/log/ddl_parameter.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_snapshot.h"
#include "definitions/replay/ddl_temporary.h"
#include "definitions/log/ddl_text.h"
#include "definitions/log/ddl_work.h"
#include "definitions/placement/partition_group.h"
#include "definitions/rewrite/rewrite.h"
#include "definitions/rewrite/rewrite_online.h"
#include "definitions/roles/lent_rights.h"
#include "definitions/roles/role_rights.h"
#include "definitions/roles/server_access.h"
#include "definitions/sequences/sequence_store.h"
#include "definitions/statements/ddl_claim.h"
#include "definitions/statements/ddl_define.h"
#include "definitions/statements/ddl_dependencies.h"
#include "definitions/statements/ddl_event.h"
#include "definitions/statements/ddl_gather.h"
#include "definitions/statements/ddl_hook.h"
#include "definitions/statements/ddl_publication.h"
#include "definitions/statements/ddl_subscription.h"
#include "definitions/statements/remote_rights.h"
#include "definitions/statements/row_statement.h"
#include "definitions/tables/ddl_move.h"
#include "definitions/tables/ddl_retype.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/views/view_rows.h"
#include "definitions/write_gate/write_gate.h"
#include "table/part.h"

/* An object that a statement changes looks like one of its transaction afterwards. So many earlier entries look for it before. */
#define RECENT_ENTRIES 32

/* Can the outermost statement compute values for the rows of a sharded table? */
static bool computes_rows = false;

/* Must the statement be applied to the whole cluster? */
static bool
concerns_cluster(Node *statement)
{
	return GetCommandLogLevel(statement) == LOGSTMT_DDL && kluster_is_in_cluster() &&
		   kluster_is_logged(statement);
}

static void
check_rights(const KlusterCall *call)
{
	if (kluster_was_permitted(call))
		return;
	kluster_check_server_access(call->planned->utilityStmt);
	kluster_check_role_rights(call->planned->utilityStmt);
	kluster_check_remote_rights(call->planned->utilityStmt);
	kluster_check_named_parts(call->planned->utilityStmt);
}

static bool
computes_here_only(Node *statement)
{
	if (IsA(statement, CreateTableAsStmt) || IsA(statement, AlterTableStmt))
		return kluster_fires_own_events(statement);
	return IsA(statement, AlterDomainStmt) ||
		   (IsA(statement, CreateStmt) && castNode(CreateStmt, statement)->partbound != NULL);
}

/* Other compute nodes do not compute the rows of a table, so they would not run the functions that do it. */
static void
check_nesting(const KlusterCall *call)
{
	if (kluster_track_is_ending())
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("a function cannot run DDL while an index is built with it"),
						errhint("Run the DDL in a statement of its own.")));
	if (kluster_defining.depth > 0 && call->context == PROCESS_UTILITY_QUERY && computes_rows)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("a function cannot run DDL while CREATE TABLE, ALTER TABLE or ALTER DOMAIN calls it"),
				 errhint("Create the table or the column first, and fill it with INSERT or UPDATE.")));
}

static void
log_entry(KlusterLogEntry *entry, const PlannedStmt *written, const char *source)
{
	char *settled;

	CommandCounterIncrement();
	kluster_check_temporary_dependents();
	settled = kluster_settled_text(written, source);
	if (settled != NULL)
		entry->source = settled;
	kluster_check_temporary_names(entry->source);
	entry->shard = kluster_defining.created_at;
	entry->settings = kluster_with_decisions(entry->settings);
	kluster_work_log(entry);
}

static bool
may_go_online(const KlusterCall *call)
{
	AlterTableStmt *statement = (AlterTableStmt *) call->planned->utilityStmt;
	Oid relid;
	bool may;

	if (!IsA(statement, AlterTableStmt) || !kluster_fires_own_events((Node *) statement))
		return false;
	/* The name may belong to another table after the wait. Two statements that kept this lock would be in a deadlock. */
	relid = RangeVarGetRelid(statement->relation, AccessShareLock, true);
	if (!OidIsValid(relid))
		return false;
	may = kluster_may_go_online(relid, (Node *) statement, call->context == PROCESS_UTILITY_TOPLEVEL);
	UnlockRelationOid(relid, AccessShareLock);
	return may;
}

/* Before its locks, because writers must not wait for a copy of the table. */
static void
make_long_build_concurrent(const KlusterCall *call, IndexStmt *statement)
{
	Oid relid = RangeVarGetRelid(statement->relation, AccessShareLock, true);

	if (!OidIsValid(relid))
		return;
	if (kluster_must_build_online(relid, statement, call->context == PROCESS_UTILITY_TOPLEVEL))
		statement->concurrent = kluster_defining.is_long_build = true;
	UnlockRelationOid(relid, AccessShareLock);
}

/* The other compute nodes do not run the query of a materialized view, so the DDL of its functions is logged. */
static bool
is_run_by_view(const KlusterCall *call)
{
	return kluster_defining.depth == 1 && call->context == PROCESS_UTILITY_QUERY &&
		   kluster_fills_view(kluster_defining.current->planned->utilityStmt);
}

static void
end_definition(const KlusterCall *outer, bool failed)
{
	const KlusterCall *call = kluster_defining.current;

	kluster_defining.depth--;
	kluster_defining.current = outer;
	kluster_track_end(failed);
	/* They are in the memory of this statement, also if a function or a script runs it within another one. */
	if (call->context == PROCESS_UTILITY_QUERY && IsA(call->planned->utilityStmt, AlterTableStmt))
		kluster_forget_retypings();
}

/* Executes the statement; the outermost one takes its locks in the cluster before and is logged afterwards. */
static void
define_and_log(const KlusterCall *call)
{
	bool outermost = kluster_defining.depth == 0;
	bool log = (outermost || is_run_by_view(call)) && !kluster_replaying();
	KlusterLogEntry entry = {0};
	const KlusterCall *outer = kluster_defining.current;
	const PlannedStmt *volatile written = NULL;

	check_nesting(call);
	if (outermost)
	{
		Node *statement = call->planned->utilityStmt;

		kluster_defining.created_at = 0;
		kluster_defining.is_long_build = false;
		kluster_defining.claims_late = log && may_go_online(call);
		computes_rows = log && computes_here_only(statement);
	}
	if (log)
	{
		kluster_check_temporary_sources(call->planned->utilityStmt);
		kluster_check_new_parameters(call->planned->utilityStmt);
		kluster_refuse_subscribed_partition(call->planned->utilityStmt);
		kluster_forget_decisions();
		written = copyObject(call->planned);
		entry = kluster_read_entry(call->planned, call->source);
		if (IsA(call->planned->utilityStmt, IndexStmt))
			make_long_build_concurrent(call, castNode(IndexStmt, call->planned->utilityStmt));
		if (kluster_defining.claims_late)
			kluster_claim_no_locks(call->planned->utilityStmt);
		else
			kluster_claim(call->planned->utilityStmt);
		/* Permissions may have changed while it has waited. */
		check_rights(call);
		kluster_work_find_unseen(RECENT_ENTRIES);
		entry.seen = kluster_ddl_progress().applied;
		entry.names = kluster_read_names(entry.source);
		entry.search_path = kluster_path_text(&entry.names);
	}
	if (outermost)
		kluster_begin_dependencies(call->planned->utilityStmt);
	kluster_track_begin();
	kluster_defining.depth++;
	kluster_defining.current = call;
	PG_TRY();
	{
		kluster_define(call, &entry);
		kluster_sequences_defined();
		if (outermost)
			kluster_lock_dependencies(call->planned->utilityStmt, &entry);
		kluster_spread_locks();
		if (outermost)
		{
			kluster_rewrite_outgrown_tables();
			kluster_announce_long_builds();
		}
	}
	PG_CATCH();
	{
		end_definition(outer, true);
		if (outermost)
			kluster_forget_dependents();
		PG_RE_THROW();
	}
	PG_END_TRY();
	end_definition(outer, false);
	if (log && entry.source != NULL)
		log_entry(&entry, written, call->source);
}

static void
pass_on_call(const void *call)
{
	kluster_pass_on(call);
}

/* A statement in a function of another statement is not in the log. The function runs on every compute node instead. */
static bool
fires_events(const KlusterCall *call)
{
	bool is_own = kluster_defining.depth == 0 ? !kluster_replaying() : call->context == PROCESS_UTILITY_QUERY;
	Node *statement = call->planned->utilityStmt;

	return is_own && !kluster_are_events_off() &&
		   (kluster_fires_own_events(statement) ||
			(kluster_defining.depth == 0 && kluster_has_events(statement)));
}

static Oid
define_for_events(const void *call)
{
	kluster_defining.defined = InvalidOid;
	define_and_log(call);
	return kluster_defining.defined;
}

bool
kluster_is_defining(void)
{
	return kluster_defining.depth > 0;
}

static void
reindex(const KlusterCall *call, Oid relid)
{
	ReindexStmt *statement = castNode(ReindexStmt, call->planned->utilityStmt);
	bool renews;

	if (kluster_reindexes_concurrently((Node *) statement) && !kluster_replaying())
		PreventInTransactionBlock(call->context == PROCESS_UTILITY_TOPLEVEL, "REINDEX CONCURRENTLY");
	if (get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE && !kluster_is_distributed(relid) &&
		!kluster_replaying())
		PreventInTransactionBlock(call->context == PROCESS_UTILITY_TOPLEVEL,
								  statement->kind == REINDEX_OBJECT_INDEX ? "REINDEX INDEX"
																		  : "REINDEX TABLE");
	if (!kluster_replaying())
		PreventCommandIfReadOnly("REINDEX");
	renews = !kluster_replaying() && !kluster_asks_for_stamps(statement) &&
			 kluster_renews_indexes(relid, statement) &&
			 !kluster_awaits_check(kluster_named_relation(statement->relation));
	if (renews || kluster_replaying() || kluster_asks_for_stamps(statement) ||
		kluster_awaits_check(kluster_named_relation(statement->relation)))
		define_and_log(call);
	else
		kluster_repair_indexes(relid);
	if (!kluster_replaying())
		kluster_complete_global_keys(relid, statement);
	if (renews && kluster_reindexes_concurrently((Node *) statement))
		kluster_finish_concurrent_renewal(kluster_reindexed_table((Node *) statement));
	kluster_complete_call(call, CMDTAG_REINDEX, 0);
}

/* The second transaction of CREATE UNIQUE INDEX CONCURRENTLY for a global key (keys/ddl_unique.h). */
static void
check_put_off_key(void)
{
	Oid index = kluster_take_put_off_key();
	PlannedStmt *planned;
	char *source;

	if (!OidIsValid(index))
		return;
	if (ActiveSnapshotSet())
		PopActiveSnapshot();
	CommitTransactionCommand();
	StartTransactionCommand();

	if (get_rel_name(index) == NULL)
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_OBJECT),
						errmsg("another session has dropped the index before its rows were checked")));
	source = psprintf("REINDEX INDEX CONCURRENTLY %s", kluster_quoted_name(index));
	planned = makeNode(PlannedStmt);
	planned->commandType = CMD_UTILITY;
	planned->utilityStmt = linitial_node(RawStmt, pg_parse_query(source))->stmt;
	PushActiveSnapshot(GetTransactionSnapshot());
	ProcessUtility(planned, source, false, PROCESS_UTILITY_TOPLEVEL, NULL, NULL, None_Receiver, NULL);
	PopActiveSnapshot();
}

/* EXPLAIN ANALYZE creates the table without this hook, so only this compute node would have it. */
static void
check_explain(const ExplainStmt *statement)
{
	Node *explained = castNode(Query, statement->query)->utilityStmt;
	bool executes = false;
	ListCell *cell;

	foreach(cell, statement->options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, "analyze") == 0)
			executes = defGetBoolean(lfirst(cell));
	if (executes && explained != NULL && IsA(explained, ExecuteStmt))
		foreach(cell,
				FetchPreparedStatement(castNode(ExecuteStmt, explained)->name, true)->plansource->query_list)
			explained = lfirst_node(Query, cell)->utilityStmt;
	if (executes && explained != NULL && IsA(explained, CreateTableAsStmt) && concerns_cluster(explained))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("EXPLAIN ANALYZE cannot create a permanent table or a materialized view"),
						errhint("Explain the query alone, or create a temporary table.")));
}

void
kluster_process_utility(PlannedStmt *planned, const char *source, bool read_only,
						ProcessUtilityContext context, ParamListInfo parameters,
						QueryEnvironment *environment, DestReceiver *destination, QueryCompletion *completion,
						ProcessUtility_hook_type next)
{
	KlusterCall call = {planned,	 source,	  read_only,  context, parameters,
						environment, destination, completion, next};

	kluster_end_loan_for_statement(planned->utilityStmt, context == PROCESS_UTILITY_QUERY ||
															 context == PROCESS_UTILITY_QUERY_NONATOMIC);
	if (kluster_yield_to_applications(planned->utilityStmt))
		return;
	kluster_note_local_ddl(planned->utilityStmt);

	if (IsA(planned->utilityStmt, AlterTableStmt) && kluster_is_in_cluster() && !kluster_replaying() &&
		!kluster_asks_for_distribution(castNode(AlterTableStmt, planned->utilityStmt)) &&
		kluster_move_table(castNode(AlterTableStmt, planned->utilityStmt),
						   context == PROCESS_UTILITY_TOPLEVEL))
	{
		kluster_warn_if_apart(
			kluster_named_relation(castNode(AlterTableStmt, planned->utilityStmt)->relation));
		kluster_complete_call(&call, CMDTAG_ALTER_TABLE, 0);
		return;
	}
	check_rights(&call);
	kluster_refuse_distributed_relatives(planned->utilityStmt);
	if (IsA(planned->utilityStmt, ExplainStmt))
		check_explain(castNode(ExplainStmt, planned->utilityStmt));
	if (OidIsValid(kluster_reindexed_table(planned->utilityStmt)) && kluster_is_in_cluster())
	{
		reindex(&call, kluster_reindexed_table(planned->utilityStmt));
		return;
	}
	if (IsA(planned->utilityStmt, ReindexStmt) && kluster_is_in_cluster())
		kluster_repair_many_indexes(castNode(ReindexStmt, planned->utilityStmt),
									context == PROCESS_UTILITY_TOPLEVEL);
	call.planned = kluster_with_whole_tables(call.planned);
	if ((IsA(planned->utilityStmt, VacuumStmt) || IsA(planned->utilityStmt, ClusterStmt)) &&
		kluster_is_in_cluster())
		kluster_rebuild_with_rows(planned->utilityStmt);
	if (kluster_handle_rows(&call))
		return;
	if (!concerns_cluster(planned->utilityStmt))
	{
		kluster_refuse_local_distribution(planned->utilityStmt);
		if (kluster_is_publication(planned->utilityStmt) && kluster_is_in_cluster())
			kluster_define_publication(planned->utilityStmt, pass_on_call, &call);
		else if (kluster_is_subscription(planned->utilityStmt) && kluster_is_in_cluster())
			kluster_define_subscription(&call);
		else if (IsA(planned->utilityStmt, AlterEnumStmt))
			kluster_alter_enum(&call, castNode(AlterEnumStmt, planned->utilityStmt));
		else
			kluster_pass_on(&call);
		if (IsA(planned->utilityStmt, ConstraintsSetStmt))
			kluster_set_constraints(castNode(ConstraintsSetStmt, planned->utilityStmt));
		return;
	}
	if (read_only)
	{
		/* Copied, because the same tree may be executed again. */
		call.planned = copyObject(planned);
		call.read_only = false;
	}
	PreventCommandIfReadOnly(GetCommandTagName(CreateCommandTag(planned->utilityStmt)));
	if (kluster_defining.depth == 0 || context == PROCESS_UTILITY_QUERY)
		kluster_gate_definition(planned->utilityStmt);
	if (kluster_defining.depth == 0 && !kluster_replaying() && kluster_fills_view(planned->utilityStmt))
		kluster_without_events(kluster_provide_view_rows);
	if (IsA(planned->utilityStmt, CreatedbStmt) && !kluster_was_permitted(&call))
	{
		PreventInTransactionBlock(context == PROCESS_UTILITY_TOPLEVEL, "CREATE DATABASE");
		/* The current database may be the template. */
		kluster_lock_from_home();
	}
	kluster_gather_for_drop(call.planned->utilityStmt);
	call.has_own_events = fires_events(&call);
	if (call.has_own_events)
		kluster_with_events(call.planned->utilityStmt, define_for_events, &call);
	else
		define_and_log(&call);
	if (kluster_changes_write_gate(planned->utilityStmt))
	{
		CommandCounterIncrement();
		if (kluster_has_no_writers())
			kluster_forget_blocks();
	}
	if (IsA(planned->utilityStmt, IndexStmt) && castNode(IndexStmt, planned->utilityStmt)->concurrent)
		check_put_off_key();
}
