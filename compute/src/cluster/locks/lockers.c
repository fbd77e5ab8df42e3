/*
 * lockers.c: requests for locks, and their answers, on the metadata server.
 */
#include "postgres.h"

#include "base/compat.h"
#include "base/wakeup.h"
#include "cluster/locks/lockers.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

#define LOCKERS "kluster_lockers"
#define ANSWERS "kluster_lock_answers"

static char *
row_of(uint64 token)
{
	return psprintf("cluster_id = %u AND token = " UINT64_FORMAT, kluster_topology()->cluster_id, token);
}

static uint64
execute_for_all(const char *sql)
{
	uint64 matched = kluster_metadata_execute(sql);

	if (matched > 0)
		kluster_wake_peers();
	return matched;
}

static char *
changing_columns(const KlusterLocker *locker)
{
	return psprintf("defines = %d, serial = %d, locks = %s, settled = %d, first_comp = %u, no_wait = %d,"
					" after_entry = (SELECT COALESCE(MAX(id), 0) FROM %s)",
					locker->defines, locker->serial, kluster_literal(locker->locks), locker->settled,
					locker->first, locker->nowait, kluster_ddl_log_table());
}

void
kluster_add_locker(const KlusterLocker *locker, bool replaces)
{
	char *columns = changing_columns(locker);

	(void) execute_for_all(psprintf("INSERT INTO %s SET cluster_id = %u, token = " UINT64_FORMAT
									", comp_id = %u, pid = %d, db_name = %s, %s ON DUPLICATE KEY UPDATE %s",
									kluster_metadata_table(LOCKERS), kluster_topology()->cluster_id,
									locker->token, locker->comp_id, locker->pid,
									kluster_literal(locker->database), columns,
									replaces ? columns : "pid = pid"));
}

bool
kluster_change_locker(const KlusterLocker *locker)
{
	return execute_for_all(psprintf("UPDATE %s SET %s WHERE %s AND NOT abandoned",
									kluster_metadata_table(LOCKERS), changing_columns(locker),
									row_of(locker->token))) > 0;
}

void
kluster_abandon_locker(uint64 token)
{
	(void) execute_for_all(
		psprintf("UPDATE %s SET abandoned = 1 WHERE %s", kluster_metadata_table(LOCKERS), row_of(token)));
}

void
kluster_remove_locker(uint64 token)
{
	(void) execute_for_all(
		psprintf("DELETE FROM %s WHERE %s", kluster_metadata_table(LOCKERS), row_of(token)));
}

char *
kluster_while_locker_lives(uint64 token)
{
	return psprintf("FROM %s WHERE %s AND NOT abandoned FOR SHARE", kluster_metadata_table(LOCKERS),
					row_of(token));
}

char *
kluster_locker_exists(const char *token)
{
	return psprintf("EXISTS (SELECT 1 FROM %s k WHERE k.cluster_id = %u AND k.token = %s)",
					kluster_metadata_table(LOCKERS), kluster_topology()->cluster_id, token);
}

static List *
read_lockers(const char *locks, const char *condition)
{
	List *lockers = NIL;
	ListCell *cell;

	foreach(
		cell,
		kluster_metadata_rows(psprintf(
			"SELECT token, comp_id, pid, db_name, defines, serial, %s, settled, first_comp, no_wait, after_entry,"
			" abandoned, first_comp IN (0, %u) OR EXISTS (SELECT 1 FROM %s a WHERE a.cluster_id = k.cluster_id"
			" AND a.token = k.token AND a.comp_id = k.first_comp AND a.serial = k.serial AND a.sqlstate = 0)"
			" FROM %s k WHERE %s",
			locks, kluster_topology()->comp_id, kluster_metadata_table(ANSWERS),
			kluster_metadata_table(LOCKERS), condition)))
	{
		char **row = lfirst(cell);
		KlusterLocker *locker = palloc0(sizeof(KlusterLocker));

		locker->token = kluster_number_of(row[0]);
		locker->comp_id = (uint32) kluster_number_of(row[1]);
		locker->pid = (int) kluster_number_of(row[2]);
		strlcpy(locker->database, row[3], NAMEDATALEN);
		locker->defines = kluster_number_of(row[4]) != 0;
		locker->serial = (int) kluster_number_of(row[5]);
		locker->locks = row[6];
		locker->settled = (int) kluster_number_of(row[7]);
		locker->first = (uint32) kluster_number_of(row[8]);
		locker->nowait = kluster_number_of(row[9]) != 0;
		locker->after = kluster_number_of(row[10]);
		locker->abandoned = kluster_number_of(row[11]) != 0;
		locker->is_due = kluster_number_of(row[12]) != 0;
		lockers = lappend(lockers, locker);
	}
	return lockers;
}

KlusterLocker *
kluster_read_locker(uint64 token)
{
	List *found = read_lockers("locks", row_of(token));

	return found == NIL ? NULL : linitial(found);
}

List *
kluster_all_lockers(void)
{
	return read_lockers("NULL", psprintf("cluster_id = %u", kluster_topology()->cluster_id));
}

void
kluster_answer_locker(uint64 token, int serial, int sqlstate)
{
	(void) execute_for_all(
		psprintf("INSERT INTO %s (cluster_id, token, comp_id, serial, `sqlstate`) VALUES (%u, " UINT64_FORMAT
				 ", %u, %d, %d) ON DUPLICATE KEY UPDATE serial = %d, `sqlstate` = %d",
				 kluster_metadata_table(ANSWERS), kluster_topology()->cluster_id, token,
				 kluster_topology()->comp_id, serial, sqlstate, serial, sqlstate));
}

List *
kluster_answers(uint64 token)
{
	List *answers = NIL;
	ListCell *cell;

	foreach(cell, kluster_metadata_rows(psprintf("SELECT comp_id, serial, `sqlstate` FROM %s WHERE %s",
												 kluster_metadata_table(ANSWERS), row_of(token))))
	{
		char **row = lfirst(cell);
		KlusterAnswer *answer = palloc(sizeof(KlusterAnswer));

		answer->comp_id = (uint32) kluster_number_of(row[0]);
		answer->serial = (int) kluster_number_of(row[1]);
		answer->sqlstate = (int) kluster_number_of(row[2]);
		answers = lappend(answers, answer);
	}
	return answers;
}

void
kluster_withdraw_answers(uint64 token)
{
	char *table = kluster_metadata_table(ANSWERS);
	char *which = token != 0 ? row_of(token)
							 : psprintf("cluster_id = %u AND NOT %s", kluster_topology()->cluster_id,
										kluster_locker_exists("a.token"));

	(void) execute_for_all(
		psprintf("DELETE FROM %s a WHERE comp_id = %u AND %s", table, kluster_topology()->comp_id, which));
}
