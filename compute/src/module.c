/*
 * module.c: initialization when PostgreSQL loads kluster.so.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "utils/guc.h"

#include "definitions/statements/ddl_hook.h"
#include "definitions/log/ddl_replay.h"
#include "base/ddl_settings.h"
#include "definitions/log/ddl_failure.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/log/ddl_work.h"
#include "types/enum_label.h"
#include "definitions/sequences/sequence.h"
#include "read/cursor.h"
#include "read/deparse.h"
#include "read/row_security.h"
#include "constraints/deferred_key.h"
#include "write/modify.h"
#include "write/pending.h"
#include "read/scan.h"
#include "read/system_column.h"
#include "base/settings.h"
#include "table/dump.h"
#include "table/shown_kind.h"
#include "table/table_shape.h"
#include "topology/topology.h"
#include "remote/transaction.h"
#include "base/update.h"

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
	kluster_topology_init();
	kluster_work_init_last();
	kluster_transaction_init();
	kluster_work_init_first();
	kluster_deferred_key_init();
	kluster_ddl_shared_init();
	kluster_ddl_failure_init();
	kluster_ddl_hook_init();
	kluster_track_init();
	kluster_replay_init();
	kluster_admission_init();
	kluster_sequence_init();
	kluster_enum_label_init();
	kluster_shown_kind_init();
	kluster_dump_init();
	kluster_modify_end_init();
	kluster_pending_init();
	kluster_row_security_init();
	kluster_system_column_init();
	kluster_scan_init();
	kluster_cursor_init();
	kluster_condition_text = kluster_deparse_definition;
	kluster_key_expression_text = kluster_deparse_key;
	kluster_update_init();
	/* All parameters are defined now, so any other name with this prefix is an error. */
	MarkGUCPrefixReserved("kluster");
}
