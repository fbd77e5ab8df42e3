/*
 * module.c: initialization when PostgreSQL loads kluster.so.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "utils/guc.h"

#include "activity/statements/reporter.h"
#include "activity/statements/tracking.h"
#include "base/ddl_settings.h"
#include "base/responder_call.h"
#include "base/settings.h"
#include "base/update.h"
#include "base/wait_note.h"
#include "base/wakeup.h"
#include "cluster/calls/direct_calls.h"
#include "cluster/calls/replaced_calls.h"
#include "cluster/locks/hidden_tables.h"
#include "cluster/locks/holders.h"
#include "cluster/locks/notes.h"
#include "cluster/members/members.h"
#include "cluster/messenger/messenger.h"
#include "cluster/waker/waker.h"
#include "definitions/indexes/index_change.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_failure.h"
#include "definitions/log/ddl_replay.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_store.h"
#include "definitions/sequences/sequence_block.h"
#include "definitions/sequences/sequence_draw.h"
#include "definitions/statistics/schedule.h"
#include "definitions/statistics/statistics_worker.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/write_gate/write_gate.h"
#include "drain.h"
#include "hooks.h"
#include "large_objects/takeover.h"
#include "member_worker.h"
#include "read/deparse.h"
#include "read/joins/key_filter.h"
#include "read/locking/row_list.h"
#include "read/row_security.h"
#include "read/statistics/activity.h"
#include "remote/connections/deadlock.h"
#include "remote/connections/fence.h"
#include "remote/connections/prepared.h"
#include "remote/connections/rest.h"
#include "remote/connections/settle.h"
#include "remote/replicas/permission.h"
#include "remote/statements/global_transaction.h"
#include "remote/transactions/commit_gate.h"
#include "remote/transactions/decision_queue.h"
#include "remote/transactions/decision_writer.h"
#include "remote/transactions/isolation.h"
#include "remote/transactions/silence.h"
#include "remote/transactions/term.h"
#include "table/dump.h"
#include "table/keys/earlier_key.h"
#include "table/table_shape.h"
#include "topology/closure.h"
#include "topology/freshness.h"
#include "topology/topology.h"
#include "types/enum_label.h"
#include "types/value.h"

PG_MODULE_MAGIC;

extern PGDLLEXPORT void _PG_init(void);

void
_PG_init(void)
{
	if (!process_shared_preload_libraries_in_progress)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("kluster must be in shared_preload_libraries")));
	kluster_define_settings();
	kluster_define_ddl_settings();
	kluster_prepared_init();
	kluster_define_key_filters();
	kluster_define_replica_settings();
	/* Before the first background worker is registered, because it makes room for them. */
	kluster_holders_init();
	kluster_wakeup_init();
	kluster_topology_init();
	kluster_waker_init();
	kluster_rest_init();
	kluster_closure_init();
	kluster_freshness_init();
	kluster_fence_init();
	kluster_term_init();
	kluster_members_init();
	kluster_notes_init();
	kluster_global_transaction_init();
	kluster_deadlock_init();
	kluster_wait_note_init();
	kluster_responder_call_init();
	kluster_gate_init();
	kluster_decision_queue_init();
	kluster_decision_writer_init();
	kluster_silence_init();
	kluster_messenger_init();
	kluster_ddl_shared_init();
	kluster_ddl_failure_init();
	kluster_replay_init();
	kluster_member_worker_init();
	kluster_drain_init();
	kluster_sequence_block_init();
	kluster_sequence_draw_init();
	kluster_activity_init();
	kluster_statistics_worker_init();
	kluster_tracking_init();
	kluster_reporter_init();
	kluster_enum_label_init();
	kluster_dump_init();
	kluster_row_security_init();
	kluster_before_exit = kluster_stop_all_statements;
	kluster_condition_text = kluster_deparse_definition;
	kluster_key_expression_text = kluster_deparse_key;
	kluster_settle_index_columns = kluster_change_index_columns;
	kluster_has_nodes_before = kluster_store_has_nodes_before;
	kluster_after_log_round = kluster_schedule_statistics;
	kluster_is_leaving = kluster_dismisses;
	kluster_repeats_statement = kluster_replaying;
	kluster_find_hidden_tables = kluster_hidden_tables;
	kluster_row_lister = kluster_list_rows;
	kluster_row_list_checker = kluster_is_list_current;
	kluster_update_init();
	kluster_takeover_init();
	kluster_redirect_direct_calls();
	kluster_install_hooks();
	/* All parameters are defined now, so any other name with this prefix is an error. */
	MarkGUCPrefixReserved("kluster");
}
