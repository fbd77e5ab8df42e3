/*
 * settings.c: defines the configuration parameters `kluster.*`.
 */
#include "postgres.h"

#include "utils/guc.h"

#include "base/fault.h"
#include "base/settings.h"

bool kluster_allow_own_changes = false;
int kluster_batch_size = 1000;
int kluster_consistent_reads = KLUSTER_CONSISTENT_AUTO;
int kluster_connect_timeout = 5;
int kluster_failover_timeout = 20;
bool kluster_foreign_key_checks = true;
char *kluster_authority_file = "";

/* With the other spellings of a boolean. */
static const struct config_enum_entry consistencies[] = {
	{"auto", KLUSTER_CONSISTENT_AUTO, false}, {"on", KLUSTER_CONSISTENT_ON, false},
	{"off", KLUSTER_CONSISTENT_OFF, false},	  {"true", KLUSTER_CONSISTENT_ON, true},
	{"false", KLUSTER_CONSISTENT_OFF, true},  {"t", KLUSTER_CONSISTENT_ON, true},
	{"f", KLUSTER_CONSISTENT_OFF, true},	  {"yes", KLUSTER_CONSISTENT_ON, true},
	{"no", KLUSTER_CONSISTENT_OFF, true},	  {"y", KLUSTER_CONSISTENT_ON, true},
	{"n", KLUSTER_CONSISTENT_OFF, true},	  {"1", KLUSTER_CONSISTENT_ON, true},
	{"0", KLUSTER_CONSISTENT_OFF, true},	  {NULL, 0, false},
};

void
kluster_define_settings(void)
{
	DefineCustomBoolVariable(
		"kluster.allow_own_changes",
		"A statement that cannot be kept from seeing its own changes sees them, instead of failing.", NULL,
		&kluster_allow_own_changes, false, PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("kluster.authority_file",
							   "Certificate of the authority that verifies storage nodes.", NULL,
							   &kluster_authority_file, "", PGC_SIGHUP, GUC_SUPERUSER_ONLY, NULL, NULL, NULL);
	DefineCustomIntVariable("kluster.batch_size", "Rows that one INSERT sends to a shard at most.", NULL,
							&kluster_batch_size, 1000, 1, 65536, PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable("kluster.consistent_reads",
							 "Queries see each transaction on all of its shards or on none.", NULL,
							 &kluster_consistent_reads, KLUSTER_CONSISTENT_AUTO, consistencies, PGC_USERSET,
							 0, NULL, NULL, NULL);
	DefineCustomIntVariable("kluster.connect_timeout",
							"Time that opening a connection to a storage node may take.", NULL,
							&kluster_connect_timeout, 5, 1, 3600, PGC_USERSET, GUC_UNIT_S, NULL, NULL, NULL);
	DefineCustomIntVariable("kluster.failover_timeout",
							"Time that a statement waits for the new primary of its shard.", NULL,
							&kluster_failover_timeout, 20, 0, 3600, PGC_USERSET, GUC_UNIT_S, NULL, NULL,
							NULL);
	DefineCustomBoolVariable("kluster.foreign_key_checks",
							 "Foreign keys are checked, and their actions run, also on the shards.", NULL,
							 &kluster_foreign_key_checks, true, PGC_SU_BACKEND, GUC_DISALLOW_IN_FILE, NULL,
							 NULL, NULL);
	DefineCustomStringVariable("kluster.fault_point", "Where the backend dies, for tests.", NULL,
							   &kluster_fault_point, "", PGC_SUSET, GUC_NOT_IN_SAMPLE | GUC_NO_SHOW_ALL, NULL,
							   NULL, NULL);
}
