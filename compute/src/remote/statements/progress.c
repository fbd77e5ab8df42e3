/*
 * progress.c: shows a long DDL statement to the whole cluster.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_authid.h"
#include "commands/dbcommands.h"
#include "common/pg_prng.h"
#include "funcapi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "base/compat.h"
#include "base/quote.h"
#include "base/relation_facts.h"
#include "base/settings.h"
#include "base/caught.h"
#include "remote/connection.h"
#include "remote/statements/metadata.h"
#include "remote/statements/progress.h"
#include "topology/topology.h"

#define CHANGES "kluster_table_changes"
#define BEAT_MILLISECONDS 1000

/* A statement that has not written its row for so long has died. As in src/features/moves/catalog/table-changes.ts. */
#define SILENT_SECONDS 60

#define SHOWN_COLUMNS 11

PG_FUNCTION_INFO_V1(kluster_table_change_rows);

/* All zero while no statement is followed. */
static struct
{
	int level; /* of the subtransaction */
	uint64 token;
	char table[4 * NAMEDATALEN + 8];
	NameData database;
	NameData user;
	const char *phase;
	uint64 done;
	uint64 total;
	uint32 mailbox; /* 0: none */
	TimestampTz begun;
	TimestampTz next;
	bool has_row;
	bool is_cancelled;
	char failure[512]; /* of the job */
} progress;

static char *
literal(const char *text)
{
	StringInfoData out;

	initStringInfo(&out);
	kluster_append_literal(&out, text, strlen(text));
	return out.data;
}

static char *
changes(void)
{
	StringInfoData out;

	initStringInfo(&out);
	kluster_append_identifier(&out, kluster_topology()->metadata_database);
	appendStringInfoString(&out, "." CHANGES);
	return out.data;
}

static bool
has_table(void)
{
	static bool found = false;

	found =
		found ||
		kluster_has_row(
			kluster_metadata_connection(),
			psprintf(
				"SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = '" CHANGES
				"'",
				literal(kluster_topology()->metadata_database)));
	return found;
}

static void
insert_row(void)
{
	const KlusterTopology *topology = kluster_topology();
	uint32 cluster = topology->cluster_id;
	uint32 node = topology->comp_id;

	/* May be executed again after a lost answer. */
	kluster_execute(
		kluster_metadata_connection(),
		psprintf(
			"INSERT IGNORE INTO %s (token, cluster_id, comp_id, pid, db_name, table_name, user_name, mailbox, phase, started_at)"
			" VALUES (" UINT64_FORMAT
			", %u, %u, %d, %s, %s, %s, NULLIF(%u, 0), %s, NOW(3) - INTERVAL %ld MICROSECOND)",
			changes(), progress.token, cluster, node, MyProcPid, literal(NameStr(progress.database)),
			literal(progress.table), literal(NameStr(progress.user)), progress.mailbox,
			literal(progress.phase),
			TimestampDifferenceMilliseconds(progress.begun, GetCurrentTimestamp()) * 1000),
		NULL);
	progress.has_row = true;
	kluster_wake_manager();
}

static void
read_answer(void)
{
	KlusterResult *result =
		kluster_query(kluster_metadata_connection(),
					  psprintf("SELECT is_cancelled, failure FROM %s WHERE token = " UINT64_FORMAT, changes(),
							   progress.token));
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		progress.is_cancelled = values[0][0] == '1';
		if (values[1] != NULL)
			strlcpy(progress.failure, values[1],
					pg_mbcliplen(values[1], (int) lengths[1], sizeof(progress.failure) - 1) + 1);
	}
	kluster_close(result);
}

static void
write_row(const char *state)
{
	if (!has_table())
		return;
	if (!progress.has_row)
		insert_row();
	kluster_execute(kluster_metadata_connection(),
					psprintf("UPDATE %s SET state = '%s', phase = %s, rows_done = " UINT64_FORMAT
							 ", rows_total = " UINT64_FORMAT
							 ", seen_at = NOW(3) WHERE token = " UINT64_FORMAT,
							 changes(), state, literal(progress.phase), progress.done,
							 progress.total == 0 ? 0 : Max(progress.total, progress.done), progress.token),
					NULL);
	if (strcmp(state, "running") == 0)
		read_answer();
}

/* The statement needs the metadata server only for its commit. So it does not wait for a new one here. */
static void
try_write_row(const char *state)
{
	uint32 held = InterruptHoldoffCount;
	int patience = kluster_failover_timeout;
	MemoryContext own = AllocSetContextCreate(CurrentMemoryContext, "kluster progress", ALLOCSET_SMALL_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(own);

	kluster_failover_timeout = 0;
	PG_TRY();
	{
		write_row(state);
	}
	PG_CATCH();
	{
		kluster_failover_timeout = patience;
		if (geterrcode() == ERRCODE_QUERY_CANCELED && held == 0)
			PG_RE_THROW();
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	kluster_failover_timeout = patience;
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(own);
	progress.next = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), BEAT_MILLISECONDS);
}

void
kluster_progress_begin(Oid relid, const char *phase)
{
	if (progress.level == 0)
	{
		Oid root = get_rel_relispartition(relid) ? llast_oid(get_partition_ancestors(relid)) : relid;

		strlcpy(progress.table, kluster_quoted_name(root), sizeof(progress.table));
		namestrcpy(&progress.database, get_database_name(MyDatabaseId));
		namestrcpy(&progress.user, GetUserNameFromId(GetUserId(), false));
		progress.token = (pg_prng_uint64(&pg_global_prng_state) >> 1) | 1;
		progress.begun = GetCurrentTimestamp();
		progress.next = TimestampTzPlusMilliseconds(progress.begun, BEAT_MILLISECONDS);
		progress.level = GetCurrentTransactionNestLevel();
	}
	progress.phase = phase;
}

char *
kluster_progress_refusal(void)
{
	if (progress.level != 0 && GetCurrentTimestamp() >= progress.next)
		try_write_row("running");
	if (progress.is_cancelled)
		ereport(ERROR, (errcode(ERRCODE_QUERY_CANCELED),
						errmsg("canceling statement because its job was cancelled")));
	return progress.failure[0] == '\0' ? NULL : pstrdup(progress.failure);
}

void
kluster_progress_beat(void)
{
	const char *failure = kluster_progress_refusal();

	if (failure != NULL)
		ereport(
			ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("cannot change table %s: its job has failed: %s", progress.table, failure),
			 errhint(
				 "Try again. With kluster.online_rewrites = off the statement locks the table, and needs no job.")));
}

void
kluster_progress_report(const char *phase, uint64 done, uint64 total)
{
	if (phase != NULL)
		progress.phase = phase;
	progress.done = done;
	progress.total = total;
	kluster_progress_beat();
}

void
kluster_progress_add(uint64 rows)
{
	kluster_progress_report(NULL, progress.done + rows, progress.total);
}

void
kluster_progress_again(const char *phase)
{
	kluster_progress_report(phase, 0, Max(progress.done, 1));
}

uint64
kluster_progress_token(void)
{
	return progress.token;
}

bool
kluster_progress_request(uint32 mailbox)
{
	if (!has_table())
		return false;
	progress.mailbox = mailbox;
	insert_row();
	return true;
}

static void
end_row(const char *state)
{
	if (progress.has_row)
		try_write_row(state);
	memset(&progress, 0, sizeof(progress));
}

void
kluster_progress_withdraw(void)
{
	end_row("failed");
}

void
kluster_progress_end_statement(void)
{
	if (progress.mailbox == 0)
		end_row("done");
}

void
kluster_progress_end(int level, bool committed)
{
	if (progress.level < level)
		return;
	if (committed && level > 1)
		progress.level = level - 1;
	else
		end_row(committed ? "done" : "failed");
}

/* As in pg_stat_progress_create_index, others see only that there is a statement. */
static bool
may_see(const char *user)
{
	Oid role = get_role_oid(user, true);

	return has_privs_of_role(GetUserId(), ROLE_PG_READ_ALL_STATS) ||
		   (OidIsValid(role) && has_privs_of_role(GetUserId(), role));
}

Datum
kluster_table_change_rows(PG_FUNCTION_ARGS)
{
	ReturnSetInfo *set = (ReturnSetInfo *) fcinfo->resultinfo;
	AttInMetadata *columns;
	KlusterResult *result;
	char **values;
	unsigned long *lengths;

	InitMaterializedSRF(fcinfo, 0);
	if (kluster_topology()->metadata_host == NULL || !has_table())
		return (Datum) 0;
	columns = TupleDescGetAttInMetadata(set->setDesc);
	result = kluster_query(
		kluster_metadata_connection(),
		psprintf(
			"SELECT job_id, comp_id, pid, db_name, user_name, CONCAT(started_at, '+00'), mailbox IS NOT NULL, table_name,"
			" phase, rows_done, NULLIF(rows_total, 0) FROM %s WHERE state = 'running'"
			" AND seen_at > NOW(3) - INTERVAL %d SECOND ORDER BY started_at",
			changes(), SILENT_SECONDS));
	while (kluster_fetch(result, &values, &lengths))
	{
		char *shown[SHOWN_COLUMNS] = {NULL};

		memcpy(shown, values, sizeof(char *) * (may_see(values[4]) ? SHOWN_COLUMNS : SHOWN_COLUMNS - 4));
		tuplestore_puttuple(set->setResult, BuildTupleFromCStrings(columns, shown));
	}
	kluster_close(result);
	return (Datum) 0;
}
