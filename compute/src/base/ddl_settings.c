/*
 * ddl_settings.c: configuration parameters of definitions and sequences.
 */
#include "postgres.h"

#include "utils/guc.h"

#include "base/ddl_settings.h"

bool kluster_local_ddl = false;
bool kluster_autocommit_before_ddl = false;
int kluster_default_shard = 0;
int kluster_ddl_lock_timeout = 30;
int kluster_ddl_follow_timeout = 10000;
int kluster_ddl_poll_interval = 50;
int kluster_admission_timeout = 30;
int kluster_sequence_block = 0;
int kluster_partitions = 16;
int kluster_test_key = KLUSTER_NO_TEST_KEY;
bool kluster_allow_moves = true;
int kluster_small_table_rows = 1000;
bool kluster_special_values = true;
int kluster_long_build_rows = 500000;
bool kluster_online_rewrites = true;
bool kluster_online_rewrites_only = false;
int kluster_rewrite_job_timeout = 60000;
char *kluster_write_pass = NULL;

/* Installations of earlier versions set it, for example in the address that an application uses. */
static bool deferrable_at_once = false;

static const struct config_enum_entry test_keys[] = {{"off", KLUSTER_NO_TEST_KEY, false},
													 {"first", KLUSTER_FIRST_COLUMN, false},
													 {"last", KLUSTER_LAST_COLUMN, false},
													 {NULL, 0, false}};

void
kluster_define_ddl_settings(void)
{
	DefineCustomBoolVariable(
		"kluster.local_ddl",
		"Definitions stay on this compute node: they reach no shard and no other compute node.", NULL,
		&kluster_local_ddl, false, PGC_SUSET, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("kluster.deferrable_at_once",
							 "Has no effect any more: DEFERRABLE foreign keys are supported.", NULL,
							 &deferrable_at_once, false, PGC_USERSET, GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE,
							 NULL, NULL, NULL);
	DefineCustomBoolVariable(
		"kluster.autocommit_before_ddl",
		"DDL on a shard commits the rows that its transaction has written, so that no rollback undoes them.",
		NULL, &kluster_autocommit_before_ddl, false, PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomIntVariable(
		"kluster.default_shard",
		"Shard of new tables without WITH (shard) or REFERENCES; 0: the one with the other tables.", NULL,
		&kluster_default_shard, 0, 0, PG_INT32_MAX, PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("kluster.partitions",
							"Partitions of a table with distribute_by that names no number.", NULL,
							&kluster_partitions, 16, 1, KLUSTER_MOST_PARTITIONS, PGC_USERSET, 0, NULL, NULL,
							NULL);
	DefineCustomEnumVariable("kluster.distribute_for_tests",
							 "Distributes each new table by its first or last column that fits.", NULL,
							 &kluster_test_key, KLUSTER_NO_TEST_KEY, test_keys, PGC_SUSET,
							 GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE, NULL, NULL, NULL);
	DefineCustomIntVariable("kluster.ddl_lock_timeout",
							"Time that DDL waits for the DDL of other sessions, and for locks on the shards.",
							NULL, &kluster_ddl_lock_timeout, 30, 1, 86400, PGC_USERSET, GUC_UNIT_S, NULL,
							NULL, NULL);
	DefineCustomIntVariable("kluster.ddl_follow_timeout",
							"Time that DDL waits until other compute nodes have applied it.", NULL,
							&kluster_ddl_follow_timeout, 10000, 0, 3600000, PGC_USERSET, GUC_UNIT_MS, NULL,
							NULL, NULL);
	DefineCustomIntVariable("kluster.ddl_poll_interval",
							"Time between two checks for DDL and locks while this compute node is not woken.",
							NULL, &kluster_ddl_poll_interval, 50, 5, 60000, PGC_SIGHUP, GUC_UNIT_MS, NULL,
							NULL, NULL);
	DefineCustomIntVariable("kluster.admission_timeout",
							"Time that a client waits until this compute node has applied the DDL log.", NULL,
							&kluster_admission_timeout, 30, 0, 3600, PGC_SIGHUP, GUC_UNIT_S, NULL, NULL,
							NULL);
	DefineCustomIntVariable(
		"kluster.sequence_block",
		"Values of a sequence that a compute node keeps for itself; 0: all come in the order of the calls.",
		NULL, &kluster_sequence_block, 0, 0, 1000000, PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("kluster.online_rewrites",
							 "Others can write to a large table while ALTER TABLE rewrites it.", NULL,
							 &kluster_online_rewrites, true, PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("kluster.online_rewrites_only",
							 "A rewrite that finds no job fails, instead of locking its table.", NULL,
							 &kluster_online_rewrites_only, false, PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("kluster.rewrite_job_timeout",
							"Time that a rewrite waits for its job, before it locks its table or fails.",
							NULL, &kluster_rewrite_job_timeout, 60000, 100, 3600000, PGC_USERSET, GUC_UNIT_MS,
							NULL, NULL, NULL);
	DefineCustomBoolVariable("kluster.special_values", "New columns get room for NaN and the infinities.",
							 "Otherwise date, timestamp(p) and numeric(p,s) have the smaller types of MySQL.",
							 &kluster_special_values, true, PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("kluster.allow_moves",
							 "Owners of tables can move them with ALTER TABLE ... SET (shard = ...).", NULL,
							 &kluster_allow_moves, true, PGC_SUSET, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("kluster.write_pass",
							   "Lets a session change a database whose gate has this pass.", NULL,
							   &kluster_write_pass, "", PGC_SUSET, 0, NULL, NULL, NULL);
	DefineCustomIntVariable(
		"kluster.long_build_rows",
		"Rows from which an index is built in small transactions, so that no failover waits for it.",
		"-1 lets a shard build every index with one statement.", &kluster_long_build_rows, 500000, -1,
		PG_INT32_MAX, PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomIntVariable(
		"kluster.small_table_rows",
		"Rows that a shard may copy or index for a change that PostgreSQL makes without reading them.", NULL,
		&kluster_small_table_rows, 1000, 0, PG_INT32_MAX, PGC_USERSET, 0, NULL, NULL, NULL);
}
