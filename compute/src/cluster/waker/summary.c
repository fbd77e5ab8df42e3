/*
 * summary.c: reads the summary, and compares it with the last one (see summary.h).
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/memutils.h"

#include "base/wakeup.h"
#include "cluster/deadlocks/session_waits.h"
#include "cluster/lease/exchange.h"
#include "cluster/waker/summary.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

#define OF_CLUSTER " WHERE cluster_id = @cluster"

/* Each query reads a few rows by a key. */
typedef struct Column
{
	KlusterTopic topic;
	bool is_counter; /* a change is news; otherwise any row is */
	const char *query;
} Column;

static const Column columns[] = {
	{KLUSTER_ON_MEMBERS, true,
	 "SELECT SUM(CRC32(CONCAT_WS(' ', comp_id, alone, excluded, fence, fenced_shard))) FROM kluster_members" OF_CLUSTER},
	{KLUSTER_ON_LOG, true, NULL},
	{KLUSTER_ON_STATISTICS, true,
	 "SELECT SUM(counted) FROM kluster_table_counts" OF_CLUSTER " AND name_hash = 0"},
	{KLUSTER_ON_NOTIFICATIONS, true,
	 "SELECT newest FROM kluster_turns" OF_CLUSTER " AND id = " CppAsString2(KLUSTER_NOTIFY_TURN)},
	{KLUSTER_ON_LOCKERS, false, "SELECT 1 FROM kluster_lockers" OF_CLUSTER " AND comp_id <> @node"},
	{KLUSTER_ON_CLAIMS, false, "SELECT 1 FROM kluster_advisory_locks" OF_CLUSTER " AND is_granted = 0"},
	{KLUSTER_ON_WAITS, false, KLUSTER_RECENT_WAITS},
	{KLUSTER_ON_QUESTIONS, false, KLUSTER_OPEN_QUESTIONS},
};

/* The columns after these. */
enum
{
	PEERS = lengthof(columns),
	MUTE_PEER
};

static List *peers = NIL;

/* The follower of a standby uses the same name (src/features/standby/engines/mysql/definitions/wake-readers.ts). */
char *
kluster_sleep_lock(const char *node)
{
	return psprintf("CONCAT_WS(' ', 'kluster sleep', CRC32(%s), %u, %s)",
					kluster_literal(kluster_topology()->metadata_database), kluster_topology()->cluster_id,
					node);
}

bool
kluster_has_summary(void)
{
	static bool found = false;

	found = found || kluster_first_number(kluster_exchange(
						 "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE()"
						 " AND TABLE_NAME IN ('kluster_members', 'kluster_table_counts', '" KLUSTER_QUESTIONS
						 "')")) == 3;
	return found;
}

static char *
summary_text(void)
{
	char *newest_entry = psprintf("SELECT MAX(id) FROM %s", kluster_ddl_log_table());
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT ");
	for (size_t i = 0; i < lengthof(columns); i++)
		appendStringInfo(&sql, "%s(%s), ", columns[i].is_counter ? "" : "EXISTS ",
						 columns[i].query != NULL ? columns[i].query : newest_entry);
	appendStringInfo(&sql,
					 "(SELECT GROUP_CONCAT(comp_id) FROM kluster_members" OF_CLUSTER " AND comp_id <> @node),"
					 " EXISTS (SELECT 1 FROM kluster_ddl_progress" OF_CLUSTER " AND comp_id <> @node"
					 " AND seen > NOW(3) - INTERVAL 5 SECOND AND IS_FREE_LOCK(%s))",
					 kluster_sleep_lock("comp_id"));
	return sql.data;
}

/* Most of its cost would be that of parsing the views. */
static void
prepare_summary(void)
{
	static uint64 prepared_on = 0;

	if (prepared_on == kluster_connection_number(kluster_exchange_connection()))
		return;
	(void) kluster_exchange(psprintf("PREPARE summary FROM %s", kluster_literal(summary_text())));
	prepared_on = kluster_connection_number(kluster_exchange_connection());
}

static void
remember_peers(char *ids)
{
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

	list_free(peers);
	peers = NIL;
	while (ids != NULL)
		peers = lappend_oid(peers, (Oid) kluster_number_of(strsep(&ids, ",")));
	MemoryContextSwitchTo(caller);
}

KlusterSummary
kluster_read_summary(void)
{
	static uint64 last[lengthof(columns)];
	KlusterSummary summary = {0};
	const KlusterRow *row;

	prepare_summary();
	row = linitial(kluster_exchange("EXECUTE summary"));
	for (size_t i = 0; i < lengthof(columns); i++)
	{
		uint64 value = kluster_number_in(row, (int) i);

		if (value != (columns[i].is_counter ? last[i] : 0))
			summary.topics |= columns[i].topic;
		last[i] = value;
	}
	remember_peers(row->values[PEERS]);
	summary.has_mute_peer = kluster_number_in(row, MUTE_PEER) != 0;
	return summary;
}

const List *
kluster_summary_peers(void)
{
	return peers;
}
