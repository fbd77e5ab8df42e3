/*
 * exported_snapshot.c: pg_export_snapshot() and SET TRANSACTION SNAPSHOT (see exported_snapshot.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/hashfn.h"
#include "fmgr.h"
#include "storage/lock.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"

#include "base/execute_privilege.h"
#include "remote/connections/state.h"
#include "remote/statements/branch.h"
#include "remote/statements/metadata.h"
#include "remote/transactions/exported_snapshot.h"
#include "remote/transactions/isolation.h"
#include "topology/topology.h"

/* The exporter holds a lock whose tag is a digest of the name and the states. So the record ends with its transaction. */
#define EXPORT_CLASS 0x6b6c7503

/* A transaction is visible a moment before it counts as executed. Until then it is owned. */
#define PRESENT_STATE \
	"SET @owned = @@global.gtid_owned; SELECT IF(@owned = '', " KLUSTER_SHARD_STATE ", NULL)"

PG_FUNCTION_INFO_V1(kluster_export_snapshot);

/* NULL: unknown. */
static char *
state_of(uint32 shard, bool is_export)
{
	if (!is_export || !kluster_uses_snapshots())
		return kluster_value(kluster_ddl_connection(shard), PRESENT_STATE);
	if (!kluster_cached_connection(KLUSTER_DATA, shard)->has_snapshot)
		return NULL;
	return kluster_value(kluster_connection(shard, KLUSTER_READ), "SELECT @state");
}

static bool
find_tag(const char *name, bool is_export, LOCKTAG *tag)
{
	const KlusterTopology *topology = kluster_topology();
	uint64 digest = hash_bytes_extended((const unsigned char *) name, (int) strlen(name), 0);

	for (int i = 0; i < topology->shard_count; i++)
	{
		char *state = state_of(topology->shards[i].id, is_export);

		if (state == NULL)
			return false;
		digest = hash_bytes_extended((unsigned char *) state, (int) strlen(state), digest);
	}
	SET_LOCKTAG_OBJECT(*tag, (uint32) (digest >> 32), EXPORT_CLASS, (uint32) digest, 0);
	return true;
}

Datum
kluster_export_snapshot(PG_FUNCTION_ARGS)
{
	Datum name;
	LOCKTAG tag;

	kluster_require_execute(F_PG_EXPORT_SNAPSHOT);
	name = pg_export_snapshot(fcinfo);
	kluster_begin_isolation_now();
	if (kluster_topology_if_set() != NULL && find_tag(TextDatumGetCString(name), true, &tag))
		(void) LockAcquire(&tag, AccessShareLock, false, false);
	return name;
}

const char *
kluster_imported_snapshot(const Node *statement)
{
	const VariableSetStmt *set = (const VariableSetStmt *) statement;

	if (!IsA(statement, VariableSetStmt) || set->kind != VAR_SET_MULTI ||
		strcmp(set->name, "TRANSACTION SNAPSHOT") != 0)
		return NULL;
	return strVal(&linitial_node(A_Const, set->args)->val);
}

void
kluster_import_snapshot(const char *name)
{
	LOCKTAG tag;
	int holders = 0;

	if (kluster_take_fixed_snapshots() && find_tag(name, false, &tag))
		(void) GetLockConflicts(&tag, AccessExclusiveLock, &holders);
	if (holders == 0)
		ereport(
			ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE), errmsg("could not import the requested snapshot"),
			 errdetail("A shard may have changed since the snapshot was taken."),
			 errhint("Stop the writes to the cluster, or read in one session: use pg_dump without --jobs.")));
}
