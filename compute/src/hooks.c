/*
 * hooks.c: the order of events. PostgreSQL calls this file when it plans and executes a statement, and when it ends a
 * transaction. The steps are written here in the order in which they run.
 *
 * No other file installs such a hook, because the order would then depend on the order of registration. The functions
 * of the foreign data wrapper are in fdw.c.
 */
#include "postgres.h"

/* The headers of GSS may be missing; the structures are the same without it. */
#undef ENABLE_GSS

#include "access/xact.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_proc.h"
#include "commands/tablecmds.h"
#include "executor/executor.h"
#include "fmgr.h"
#include "libpq/auth.h"
#include "optimizer/paths.h"
#include "optimizer/plancat.h"
#include "optimizer/planner.h"
#include "parser/analyze.h"
#include "storage/ipc.h"
#include "tcop/utility.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/portal.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"

#include "activity/statements/former_roles.h"
#include "activity/statements/tokens.h"
#include "activity/statements/tracking.h"
#include "base/caught.h"
#include "base/compat.h"
#include "base/ddl_settings.h"
#include "base/wait_note.h"
#include "cluster/advisory/advisory.h"
#include "cluster/calls/direct_calls.h"
#include "cluster/calls/replaced_calls.h"
#include "cluster/locks/table_locks.h"
#include "cluster/notify/notify.h"
#include "constraints/deferred_key.h"
#include "constraints/deferred_trigger.h"
#include "constraints/whole_names.h"
#include "definitions/distribution/stored_key.h"
#include "definitions/log/ddl_replay.h"
#include "definitions/log/ddl_work.h"
#include "definitions/replay/ddl_temporary.h"
#include "definitions/replay/folded_calls.h"
#include "definitions/roles/lent_rights.h"
#include "definitions/roles/own_tables.h"
#include "definitions/sequences/sequence_block.h"
#include "definitions/sequences/sequence_session.h"
#include "definitions/sequences/sequence_store.h"
#include "definitions/sequences/sequence_support.h"
#include "definitions/statements/ddl_call.h"
#include "definitions/statements/ddl_dependencies.h"
#include "definitions/statements/ddl_hook.h"
#include "definitions/statements/ddl_isolation.h"
#include "definitions/statistics/after_vacuum.h"
#include "definitions/statistics/definition_events.h"
#include "definitions/statistics/tasks.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/views/view_load.h"
#include "definitions/views/view_rows.h"
#include "definitions/write_gate/local_rows.h"
#include "definitions/write_gate/write_gate.h"
#include "drain.h"
#include "hooks.h"
#include "index/index_function.h"
#include "large_objects/catalog_readers.h"
#include "large_objects/descriptor.h"
#include "large_objects/first_object.h"
#include "large_objects/object_statements.h"
#include "large_objects/shown_objects.h"
#include "manager_login.h"
#include "read/calls.h"
#include "read/consistent_read.h"
#include "read/cursor.h"
#include "read/expressions/risk.h"
#include "read/expressions/term.h"
#include "read/indexes/ctid_range.h"
#include "read/indexes/table_index.h"
#include "read/joins/explain_work.h"
#include "read/joins/key_filter.h"
#include "read/joins/lookup_cost.h"
#include "read/joins/lookups.h"
#include "read/joins/rescans.h"
#include "read/locking/row_mark.h"
#include "read/own_changes.h"
#include "read/partitions/combine.h"
#include "read/siblings/siblings.h"
#include "read/routing/placeholder.h"
#include "read/row_identity.h"
#include "read/row_security.h"
#include "read/scan.h"
#include "read/snapshot_scan.h"
#include "read/statistics/tally.h"
#include "read/system_column.h"
#include "remote/connections/fence.h"
#include "remote/connections/state.h"
#include "remote/replicas/permission.h"
#include "remote/replicas/route.h"
#include "remote/statements/progress.h"
#include "remote/transactions/exported_snapshot.h"
#include "remote/transactions/failed_queries.h"
#include "remote/transactions/isolation.h"
#include "remote/transactions/snapshot.h"
#include "remote/transactions/transaction.h"
#include "remote/transactions/two_phase.h"
#include "replaced_triggers.h"
#include "table/dump.h"
#include "table/part_query.h"
#include "table/shown_kind.h"
#include "topology/closure.h"
#include "topology/freshness.h"
#include "topology/topology.h"
#include "write/merge/matched_rows.h"
#include "write/merge/merge_plan.h"
#include "write/merge/merge_target.h"
#include "write/modify.h"
#include "write/modify_state.h"
#include "write/pending.h"

/* The hooks of libraries that were loaded earlier, or else PostgreSQL's own functions. */
static planner_hook_type next_planner;
static ExecutorStart_hook_type next_start;
static ExecutorRun_hook_type next_run;
static ExecutorFinish_hook_type next_finish;
static ProcessUtility_hook_type next_utility;

/* The same for hooks without a function of PostgreSQL; NULL: none. */
static ClientAuthentication_hook_type other_authentication;
static post_parse_analyze_hook_type other_analysis;
static emit_log_hook_type other_log;
static object_access_hook_type other_access;
static ExecutorCheckPerms_hook_type other_permissions;
static needs_fmgr_hook_type other_needs_hook;
static fmgr_hook_type other_call;
static get_relation_info_hook_type other_relation_info;
static set_rel_pathlist_hook_type other_table_paths;
static set_join_pathlist_hook_type other_join_paths;
static create_upper_paths_hook_type other_upper_paths;

/* Between the abort of a subtransaction and the release of its locks. */
static bool is_rolling_back = false;

/* In this transaction. */
static bool has_opened_cursor = false;

static void
authenticated(Port *port, int status)
{
	if (other_authentication != NULL)
		other_authentication(port, status);
	kluster_note_client(port->raddr.addr.ss_family == AF_UNIX);
	kluster_admit(port->user_name, status);

	/* Last, so that a drain does not wait for a login that waits. */
	if (status == STATUS_OK && kluster_is_manager(port))
		kluster_enter_closed_database(port->database_name);
	else if (status == STATUS_OK && port->raddr.addr.ss_family != AF_UNIX)
		kluster_admit_unless_drained();
}

/* Runs a step of a statement. The statistics must learn when an error leaves the outermost one. */
#define TRACKED(is_outermost, step)     \
	do                                  \
	{                                   \
		PG_TRY();                       \
		{                               \
			step;                       \
		}                               \
		PG_CATCH();                     \
		{                               \
			if (is_outermost)           \
				kluster_track_escape(); \
			kluster_raise_for_table();  \
		}                               \
		PG_END_TRY();                   \
	} while (0)

static void
analyzed(ParseState *state, Query *query, JumbleState *jumble)
{
	kluster_end_merge_disguise();
	/* pg_stat_statements, which calls this first, would look for the constants again and overrun its buffer. It skips a query without an id. */
	if (kluster_may_read_otherwise(state->p_sourcetext, query->stmt_location, query->stmt_len))
		query->queryId = 0;
	if (other_analysis != NULL)
		other_analysis(state, query, jumble);
	kluster_track_parsed(state);
}

/* The only event of a statement that fails before it is planned. */
static void
log_message(ErrorData *message)
{
	kluster_explain_dismissal(message);
	kluster_track_message(message);
	if (other_log != NULL)
		other_log(message);
}

/* For a query after all steps. If parameters select its partitions, this runs only when the executor starts. */
static PlannedStmt *
plan_rewritten(Query *query, const char *text, int options, ParamListInfo parameters)
{
	bool outer_plans_cursor = kluster_plans_cursor;
	PlannedStmt *planned;

	kluster_plans_cursor = (options & (CURSOR_OPT_FAST_PLAN | CURSOR_OPT_SCROLL | CURSOR_OPT_NO_SCROLL)) != 0;
	planned = next_planner(query, text, options, parameters);
	kluster_plans_cursor = outer_plans_cursor;
	kluster_finish_combining(planned);
	return planned;
}

/* Rewrites the query in steps, and plans it. */
static PlannedStmt *
plan_once(Query *query, const char *text, int options, ParamListInfo parameters)
{
	bool depends_on_role;
	int dump_level;
	PlannedStmt *planned;

	kluster_end_merge_disguise();
	query = kluster_loading_query(query);

	/* First, because policies add expressions and subqueries, which the other steps must see. */
	depends_on_role = kluster_apply_policies(query);

	/* After the policies, whose subqueries can have ONLY too. */
	kluster_read_whole_tables(query);
	/* After that step, so that it finds the parts of a table with ONLY. */
	kluster_place_rows_in_first_page(query);

	/* Learns the options of pg_dump from the query. They decide what the next step shows. */
	dump_level = kluster_begin_dump_plan(query, text);
	query = kluster_show_ordinary_tables(query);

	/* These depend on no other step. */
	kluster_show_large_objects(query, text);
	query = kluster_replace_identities(query);

	/* Last, because the other steps must see the tables that the statement names. */
	planned = kluster_plan_routed(query, text, options, parameters, plan_rewritten);

	kluster_end_dump_plan(dump_level);
	planned->dependsOnRole = planned->dependsOnRole || depends_on_role;
	return planned;
}

/* Only the plan tells whether a cursor needs SCROLL. The steps and the planner change the query, so it is copied before. */
static PlannedStmt *
plan(Query *query, const char *text, int options, ParamListInfo parameters)
{
	Query *again = kluster_leaves_scroll_open(query, options) ? copyObject(query) : NULL;
	PlannedStmt *planned = plan_once(query, text, options, parameters);

	if (again != NULL && kluster_should_scroll(planned))
		planned = plan_once(again, text, options | CURSOR_OPT_SCROLL, parameters);
	kluster_prepare_to_go_back(planned, options);
	return planned;
}

/* The planner has opened a table. */
static void
describe_table(PlannerInfo *root, Oid relid, bool has_children, RelOptInfo *rel)
{
	/* This opens the table again, and so calls the other steps. */
	if (kluster_open_whole_table(root, rel))
		return;
	if (other_relation_info != NULL)
		other_relation_info(root, relid, has_children, rel);
	if (!has_children)
		kluster_describe_unique_indexes(root, relid, rel);
	kluster_add_merge_identity(root, rel->relid, relid);
}

static void
finish_table_paths(PlannerInfo *root, RelOptInfo *rel, Index number, RangeTblEntry *entry)
{
	if (other_table_paths != NULL)
		other_table_paths(root, rel, number, entry);
	kluster_cost_pruned_lookups(root, rel);
}

static void
add_join_paths(PlannerInfo *root, RelOptInfo *join, RelOptInfo *outer, RelOptInfo *inner, JoinType type,
			   JoinPathExtraData *extra)
{
	if (other_join_paths != NULL)
		other_join_paths(root, join, outer, inner, type, extra);
	kluster_get_spread_join_paths(root, join, outer, inner, type, extra);
}

static void
add_upper_paths(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input, RelOptInfo *output,
				void *extra)
{
	if (other_upper_paths != NULL)
		other_upper_paths(root, stage, input, output, extra);
	kluster_get_spread_upper_paths(root, stage, input, output, extra);
	if (stage == UPPERREL_FINAL)
		kluster_admit_merge_paths(root, output);
}

/* The planner asks this before it inlines a function. */
static bool
needs_hook(Oid function)
{
	return (other_needs_hook != NULL && other_needs_hook(function)) || kluster_must_stay_a_call(function) ||
		   kluster_is_guarded(function) || kluster_names_shown_catalog(function) ||
		   kluster_replacement_of(function) != NULL || kluster_reads_object_catalog(function);
}

static void
around_call(FmgrHookEventType event, FmgrInfo *function, Datum *argument)
{
	if (other_call != NULL)
		other_call(event, function, argument);
	kluster_guard_call(event, function);
	if (event == FHET_START && kluster_replacement_of(function->fn_oid) != NULL)
		function->fn_addr = kluster_replacement_of(function->fn_oid);

	/* Last, because a call whose start fails has no end. */
	kluster_follow_call(event);
}

/* PostgreSQL has checked the privileges of a query or of COPY. */
static bool
check_permissions(KLUSTER_PERMISSION_PARAMETERS, bool raises)
{
	return (other_permissions == NULL || other_permissions(KLUSTER_PERMISSION_ARGUMENTS, raises)) &&
		   kluster_permits_parts(permissions, raises) && kluster_permits_own_tables(permissions, raises);
}

/* A query can fail while it starts, when some of its nodes have begun. */
static void
start_nodes(QueryDesc *query, int flags)
{
	ResourceOwner resources = CurrentResourceOwner;

	PG_TRY();
	{
		next_start(query, flags);
	}
	PG_CATCH();
	{
		if (query->estate != NULL)
			kluster_watch_query(query->estate, resources);
		PG_RE_THROW();
	}
	PG_END_TRY();
	kluster_watch_query(query->estate, resources);
}

static void
start_plan(QueryDesc *query, int flags, bool is_outermost)
{
	KlusterCalls calls;

	kluster_check_row_security(query->plannedstmt);
	if (flags & EXEC_FLAG_EXPLAIN_ONLY)
	{
		start_nodes(query, flags);
		kluster_start_key_filters(query, flags);
		return;
	}
	kluster_check_advisory_locks();

	/* Before the query locks a row, because it may wait here for the end of all writers. */
	kluster_gate_query(query->plannedstmt);

	/* Before the steps that keep a state for this query, because these run others. */
	kluster_provide_for_query(query->plannedstmt);
	kluster_prepare_read_sequences(query->plannedstmt, query->sourceText);

	/* Before any read. */
	kluster_permit_query(query);

	/* First, because it can run other queries, whose functions must not count for this one. */
	kluster_send_before_query(query);

	/* DDL reads rows to check or to convert them, so all compute nodes must have stopped writing them. */
	if (kluster_is_defining())
		kluster_spread_locks();

	/* PostgreSQL prepares the functions of the query here, and access_object() counts them. */
	calls = kluster_calls_since((KlusterCalls){0});
	kluster_start_with_moment(query, flags, start_nodes);
	kluster_count_late_calls(query->planstate);
	calls = kluster_calls_since(calls);

	/* After PostgreSQL has checked the privileges. */
	kluster_refuse_local_query(query->plannedstmt);

	/* Before any scan starts. */
	kluster_find_rescans(query);

	/* These need the nodes of the executor. The snapshots come first, because the others can start scans. */
	kluster_start_isolation(query->estate);
	if (calls.volatiles > 0)
		kluster_begin_isolation_now();
	if (calls.volatiles > 0 || query->plannedstmt->hasModifyingCTE)
		kluster_await_parameters(query->estate);
	kluster_start_meters(query);

	/* A volatile function could tell that rows were read before their turn. */
	if (calls.volatiles == 0)
		kluster_start_lookups(query, flags);

	/* After the lookups, which read the inputs of some nodes. The keys must come from their results. */
	kluster_start_key_filters(query, flags);

	/* After these two, whose scans have requests of their own. */
	kluster_find_siblings(query);
	kluster_begin_moment(query->estate, calls, is_outermost);
	kluster_start_writer(query, calls);
	kluster_take_matched_rows(query, calls);
	kluster_start_cursor(query, calls);
	has_opened_cursor |= kluster_opens_cursor();
}

static void
start_query(QueryDesc *query, int flags, bool is_outermost)
{
	/* First, because all other steps read the plan. */
	MemoryContext of_plan = kluster_exchange_placeholder(query, plan_rewritten);

	/*
	 * Functions in parallel workers would read the shards without the snapshots and the changes of this transaction. Those of
	 * users, which invalItems lists, would also miss unsent rows and the positions of sequences.
	 */
	if (query->plannedstmt->parallelModeNeeded &&
		(IsolationUsesXactSnapshot() || kluster_has_branches() || query->plannedstmt->invalItems != NIL))
	{
		query->plannedstmt = memcpy(palloc(sizeof(PlannedStmt)), query->plannedstmt, sizeof(PlannedStmt));
		query->plannedstmt->parallelModeNeeded = false;
	}
	start_plan(query, flags, is_outermost);
	if (of_plan != NULL)
		MemoryContextSetParent(of_plan, query->estate->es_query_cxt);
	if (is_outermost)
		kluster_track_started(query);
}

static void
start_executor(QueryDesc *query, int flags)
{
	bool is_outermost = kluster_track_start(query);

	kluster_end_merge_disguise();
	kluster_end_loan_for_query();
	TRACKED(is_outermost, start_query(query, flags, is_outermost));
}

static void
run_executor(QueryDesc *query, ScanDirection direction, uint64 count KLUSTER_ONCE_PARAMETER)
{
	bool is_outermost = kluster_track_run(query, direction);

	TRACKED(is_outermost, {
		kluster_fetch_cursor(query);
		if (query->plannedstmt->rowMarks != NIL && !query->already_executed &&
			ScanDirectionIsForward(direction))
			kluster_lock_marks_ahead(query, count == 0);
		next_run(query, direction, count KLUSTER_ONCE_ARGUMENT);
		kluster_end_fetch(query);
		kluster_track_ran(query, count, is_outermost);
	});
}

static void
finish_query(QueryDesc *query, bool is_outermost)
{
	/* All parts of the statement make their changes, before these are sent and checked. */
	kluster_execute_rest(query->estate);
	kluster_finish_changes(query->estate);
	kluster_finish_changing(query->estate);
	kluster_keep_trigger_order(query->estate);
	kluster_finish_moment(query->estate);

	/* Runs the actions of foreign keys and the AFTER triggers. These must see all changes, and must not catch their errors. */
	next_finish(query);
	kluster_track_finished(query, is_outermost);
}

static void
finish_executor(QueryDesc *query)
{
	bool is_outermost = kluster_track_finish(query);

	TRACKED(is_outermost, finish_query(query, is_outermost));
	kluster_rest_metadata();
}

static void
run_utility(PlannedStmt *planned, const char *source, bool read_only, ProcessUtilityContext context,
			ParamListInfo parameters, QueryEnvironment *environment, DestReceiver *destination,
			QueryCompletion *completion)
{
	Node *statement = planned->utilityStmt;
	KlusterSessionChange change = kluster_session_change(statement);
	bool discards_sequences =
		IsA(statement, DiscardStmt) && castNode(DiscardStmt, statement)->target == DISCARD_SEQUENCES;
	bool commits = IsA(statement, TransactionStmt) &&
				   castNode(TransactionStmt, statement)->kind == TRANS_STMT_COMMIT && IsTransactionState() &&
				   !IsSubTransaction();
	bool declares = IsA(statement, DeclareCursorStmt);
	bool vacuums = IsA(statement, VacuumStmt);
	const char *snapshot = kluster_imported_snapshot(statement);
	KlusterObjectWork objects;
	KlusterLocalDraws draws;
	Oid copied;

	kluster_end_merge_disguise();
	if (vacuums)
		kluster_refuse_nested_vacuum(castNode(VacuumStmt, statement));
	kluster_permit_utility(statement);
	if (kluster_execute_notify(statement))
		return;
	kluster_gate_utility(statement);
	copied = kluster_refuse_local_utility(statement);
	if (!kluster_is_defining())
	{
		kluster_settle_foreign_keys(statement, kluster_is_temporary);
		kluster_refuse_ddl_with_pending(statement);
	}
	if (IsA(statement, CopyStmt))
		kluster_keep_trigger_order_of_copy(castNode(CopyStmt, statement));
	if (IsA(statement, ConstraintsSetStmt))
		kluster_set_timings(castNode(ConstraintsSetStmt, statement));
	/* The snapshots of statements would keep DDL from the tables that they have read. */
	if (kluster_has_branches() && IsTransactionState() && GetCommandLogLevel(statement) <= LOGSTMT_MOD)
		kluster_end_statement_snapshots();
	kluster_check_isolation_reset(statement);
	kluster_isolate_utility(statement);

	/* PostgreSQL has taken its snapshot for most of these statements too. */
	if (FirstSnapshotSet && IsTransactionState() && !IsA(statement, TransactionStmt))
		kluster_begin_isolation(NIL, false);
	if (IsA(statement, DoStmt) || IsA(statement, CallStmt))
		kluster_begin_isolation_now();
	draws = kluster_watch_local_draws(statement);
	objects = kluster_begin_object_statement(statement, source);
	kluster_process_utility(kluster_copy_shown_objects(planned), source, read_only, context, parameters,
							environment, destination, completion, next_utility);
	kluster_end_object_statement(&objects);
	kluster_note_local_draws(&draws);
	if (OidIsValid(copied) && (completion == NULL || completion->nprocessed > 0))
		kluster_refuse_local_rows(copied);
	if (snapshot != NULL && kluster_has_sharded_tables())
		kluster_import_snapshot(snapshot);

	/* Before PostgreSQL closes the cursors, and fills those that are held. An error still ends the transaction. */
	if (commits && has_opened_cursor)
		kluster_check_deferred();
	kluster_follow_session_change(change);
	if (discards_sequences || change == KLUSTER_DISCARDS_ALL)
		kluster_discard_sequences();
	kluster_note_former_roles(statement);
	if (declares)
		kluster_keep_cursor_rows(NULL);

	/* Last, because it can commit. */
	if (vacuums)
		kluster_after_vacuum(castNode(VacuumStmt, statement));
}

static void
process_utility(PlannedStmt *planned, const char *source, bool read_only, ProcessUtilityContext context,
				ParamListInfo parameters, QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	bool is_outermost = kluster_track_utility(planned, source);

	TRACKED(is_outermost, {
		run_utility(planned, source, read_only, context, parameters, environment, destination, completion);
		if (is_outermost)
			kluster_track_utility_done(completion);
	});
	kluster_rest_metadata();
}

static void
access_object(ObjectAccessType access, Oid class, Oid object, int column, void *argument)
{
	/* The body of a function is analyzed without the hook for that. */
	kluster_end_merge_disguise();
	/* Before the rest, because a library for security may refuse the access, and a drop has effects on the shards. */
	if (other_access != NULL)
		other_access(access, class, object, column, argument);
	if (class == RelationRelationId && column == 0 && (access == OAT_DROP || access == OAT_TRUNCATE))
		kluster_refuse_with_pending(object, access == OAT_DROP ? "DROP TABLE" : "TRUNCATE");
	kluster_track_access(access, class, object, column);
	kluster_note_for_statistics(access, class, object, column);
	if (access == OAT_POST_CREATE || access == OAT_POST_ALTER)
		kluster_note_dependent(class, object, column);
	if (access == OAT_DROP && class == AttrDefaultRelationId)
		kluster_check_dropped_default(object);
	if (access == OAT_DROP && class == RelationRelationId && column == 0)
	{
		kluster_note_dropped_view(object);
		if (get_rel_relkind(object) == RELKIND_SEQUENCE && kluster_is_in_cluster())
			kluster_forget_dropped_sequence(object);
	}
	if (access == OAT_POST_CREATE && class == ProcedureRelationId)
		kluster_invalidate_indexes_with(object);
	if (access == OAT_FUNCTION_EXECUTE)
	{
		kluster_end_loan_for_function(object);
		kluster_note_coming_call(object);
		kluster_count_call(object);
		kluster_refuse_currtid(object);
		kluster_check_direct_call(object);
	}
}

/* After work on the shards, and before other sessions see its definitions or get its locks. A move switches with local DDL. */
static void
keep_from_earlier_replicas(void)
{
	if (kluster_may_change_tables() || kluster_local_ddl)
		kluster_note_definitions();
}

static void
end_definitions(bool committed)
{
	bool is_clean = kluster_work_end(committed);

	keep_from_earlier_replicas();
	kluster_end_locks(is_clean);
}

/* An error here still aborts the transaction. */
static void
before_commit(void)
{
	const KlusterLogTransaction *ddl;

	/* First, because deferred triggers can change more rows and run more DDL. They can also leave cursors open. */
	do
		TRACKED(false, kluster_check_deferred());
	while (PreCommit_Portals(false));

	/* PostgreSQL would do this after the decision, but it can fail. */
	PreCommit_on_commit_actions();
	kluster_store_view_rows();

	/* After the last change. The first step uses the metadata server, so it comes before the transaction there. */
	kluster_settle_statistics();
	kluster_show_tallies();

	/* After the last read and the last change. */
	kluster_finish_isolation();

	/* After the last use of the shards, which has made this compute node catch up. */
	kluster_gate_commit();
	kluster_begin_open_commit();

	/* Before the rows, because the decision about them is a part of the MySQL transaction that writes the DDL log. */
	ddl = kluster_work_append();

	/* As late as possible, because the notifications of all later transactions wait for this one. */
	kluster_announce_notifications();
	kluster_check_advisory_locks();

	/* This decides the transaction. Nothing that can fail may follow, and no cancel until PostgreSQL has committed. */
	kluster_commit_shards(ddl);
	HOLD_INTERRUPTS();
	keep_from_earlier_replicas();
	kluster_send_notifications(ddl != NULL);
}

/* PostgreSQL has committed, so no step may raise an error. */
static void
after_commit(void)
{
	/* PostgreSQL holds them itself now. A caught error may have ended the hold of before_commit(). */
	if (InterruptHoldoffCount > 1)
		RESUME_INTERRUPTS();

	/* Before sessions can write. Another cluster has used the sequences, and has written the end of the DDL log. */
	if (kluster_opens_cluster())
	{
		kluster_forget_all_blocks();
		kluster_fall_behind();
	}

	/* Early, so that the last step finds the servers that this transaction has named. */
	kluster_end_topology_change(true);
	kluster_forget_deferred();
	kluster_commit_tallies();

	/* Drops tables, which is possible now that the remote transactions have released them. */
	end_definitions(true);
	kluster_progress_end(1, true);
	kluster_end_wait();
	kluster_end_replica_reads();
}

/* No step may raise an error. */
static void
at_abort(void)
{
	kluster_end_wait();
	kluster_end_topology_change(false);
	kluster_forget_deferred();
	kluster_end_notifications(false);

	/* The remote transactions end first, because their locks would block the statements that undo the DDL. */
	kluster_end_snapshots();
	kluster_roll_back_shards();
	end_definitions(false);
	kluster_progress_end(1, false);
	kluster_end_replica_reads();
}

/*
 * While a session ends, PostgreSQL makes every error fatal, also one that would be caught. It would then skip the rest of the
 * abort, and the locks of the session would never be released.
 */
static void
also_at_exit(void (*step)(void))
{
	uint32 held = InterruptHoldoffCount;

	if (!proc_exit_inprogress)
	{
		step();
		return;
	}
	proc_exit_inprogress = false;
	PG_TRY();
	{
		step();
	}
	PG_CATCH();
	{
		EmitErrorReport();
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	proc_exit_inprogress = true;
}

/* PREPARE TRANSACTION is only possible for a transaction that has stayed in this PostgreSQL. */
static void
before_prepare(void)
{
	kluster_work_refuse_prepare();
	kluster_end_snapshots();
	kluster_refuse_prepare();
	kluster_refuse_prepare_with_locks();
	kluster_refuse_prepared_locks();
	kluster_refuse_prepared_notifications();
}

static void
after_prepare(void)
{
	kluster_end_topology_change(false);
	kluster_forget_deferred();
	kluster_end_replica_reads();
}

static void
at_transaction_event(XactEvent event, void *argument)
{
	kluster_end_merge_disguise();
	kluster_forget_dump_options();
	has_opened_cursor = false;
	switch (event)
	{
		case XACT_EVENT_PRE_COMMIT:
			/* The transaction in which a process connects is its only event before the first statement. */
			kluster_watch_merge_targets();
			kluster_track_commit();
			before_commit();
			break;
		case XACT_EVENT_COMMIT:
			after_commit();
			break;
		case XACT_EVENT_ABORT:
			also_at_exit(at_abort);
			break;
		case XACT_EVENT_PRE_PREPARE:
			before_prepare();
			break;
		case XACT_EVENT_PREPARE:
			after_prepare();
			break;
		default:
			/* Parallel workers use no shards. */
			break;
	}
}

static void
at_subtransaction_event(SubXactEvent event, SubTransactionId mine, SubTransactionId parent, void *argument)
{
	int level = GetCurrentTransactionNestLevel();

	kluster_end_merge_disguise();
	if (event == SUBXACT_EVENT_COMMIT_SUB)
	{
		/* Each step only gives what it has recorded to the parent, so their order does not matter. */
		kluster_end_scan_level(level);
		kluster_commit_cursor_level();
		kluster_end_changes_level(level, true);
		kluster_end_tally_level(level, true);
		kluster_commit_deferred_level(level);
		kluster_work_end_subtransaction(mine, parent, true);
		kluster_end_stored_keys(mine, parent, true);
		kluster_commit_remote_level(level);
		kluster_progress_end(level, true);
	}
	else if (event == SUBXACT_EVENT_ABORT_SUB)
	{
		kluster_end_wait();
		kluster_end_scan_level(level);
		kluster_end_changes_level(level, false);
		kluster_end_tally_level(level, false);
		kluster_abort_deferred_level(level);
		kluster_abort_notifications(mine);
		kluster_abort_descriptors(mine);
		kluster_work_end_subtransaction(mine, parent, false);
		kluster_end_stored_keys(mine, parent, false);

		/* Last, because only these steps wait for the shards. The later rows go first, then the DDL before them. */
		if (proc_exit_inprogress)
		{
			/* The abort of the whole transaction follows, and does this too. */
			kluster_pin_locks();
			return;
		}
		kluster_abort_remote_level(level);
		kluster_work_undo_cancelled();
		keep_from_earlier_replicas();
		kluster_progress_end(level, false);
		is_rolling_back = true;
	}
}

static void
at_release(ResourceReleasePhase phase, bool is_commit, bool is_top_level, void *argument)
{
	if (!is_commit && CurrentResourceOwner == TopTransactionResourceOwner)
		kluster_abort_held_cursors();
	if (!is_commit)
		kluster_end_failed_queries(CurrentResourceOwner);
	if (phase != RESOURCE_RELEASE_AFTER_LOCKS)
		return;
	if (is_top_level)
	{
		kluster_leave_write_gate();
		kluster_end_open_commit();

		/* Only now, because sessions of this node would wait for the other nodes, too. */
		also_at_exit(kluster_await_end_of_locks);

		/* After the other nodes have applied the DDL, which listeners and the next holders rely on. */
		kluster_end_notifications(is_commit);
		kluster_follow_transaction_locks(true);
		kluster_work_after_locks();

		/* After the last use of the metadata server. */
		kluster_rest_all();

		/* Last, because the client waits for all of this. */
		kluster_track_transaction_end(is_commit);
	}
	else if (is_rolling_back)
		kluster_release_unheld_locks();
	is_rolling_back = false;
	if (!is_top_level && !is_commit)
		kluster_follow_transaction_locks(false);
}

static GucStringAssignHook set_time_zone;

/* A cached plan is used without any hook, so it must be dropped when the zone changes. */
static void
change_time_zone(const char *name, void *zone)
{
	set_time_zone(name, zone);
	kluster_note_time_zone();
}

void
kluster_install_hooks(void)
{
	set_time_zone = kluster_string_parameter("TimeZone")->assign_hook;
	kluster_string_parameter("TimeZone")->assign_hook = change_time_zone;
	kluster_parameter_with_flag("in_hot_standby")->show_hook = kluster_show_hot_standby;
	kluster_parameter_with_flag("transaction_read_only")->show_hook = kluster_show_read_only;
	next_planner = planner_hook != NULL ? planner_hook : standard_planner;
	next_start = ExecutorStart_hook != NULL ? ExecutorStart_hook : standard_ExecutorStart;
	next_run = ExecutorRun_hook != NULL ? ExecutorRun_hook : standard_ExecutorRun;
	next_finish = ExecutorFinish_hook != NULL ? ExecutorFinish_hook : standard_ExecutorFinish;
	next_utility = ProcessUtility_hook != NULL ? ProcessUtility_hook : standard_ProcessUtility;
	other_authentication = ClientAuthentication_hook;
	other_analysis = post_parse_analyze_hook;
	other_log = emit_log_hook;
	other_access = object_access_hook;
	other_permissions = ExecutorCheckPerms_hook;
	other_needs_hook = needs_fmgr_hook;
	other_call = fmgr_hook;
	other_relation_info = get_relation_info_hook;
	other_table_paths = set_rel_pathlist_hook;
	other_join_paths = set_join_pathlist_hook;
	other_upper_paths = create_upper_paths_hook;

	ClientAuthentication_hook = authenticated;
	post_parse_analyze_hook = analyzed;
	emit_log_hook = log_message;
	planner_hook = plan;
	needs_fmgr_hook = needs_hook;
	fmgr_hook = around_call;
	get_relation_info_hook = describe_table;
	set_rel_pathlist_hook = finish_table_paths;
	set_join_pathlist_hook = add_join_paths;
	create_upper_paths_hook = add_upper_paths;
	ExecutorCheckPerms_hook = check_permissions;
	ExecutorStart_hook = start_executor;
	ExecutorRun_hook = run_executor;
	ExecutorFinish_hook = finish_executor;
	ProcessUtility_hook = process_utility;
	object_access_hook = access_object;
	RegisterXactCallback(at_transaction_event, NULL);
	RegisterSubXactCallback(at_subtransaction_event, NULL);
	RegisterResourceReleaseCallback(at_release, NULL);
}
