/*
 * ddl_store.c: data for schema changes on the metadata server.
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/dbcommands.h"
#include "datatype/timestamp.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/timestamp.h"
#include "utils/varlena.h"

#include "base/caught.h"
#include "base/wait_note.h"
#include "definitions/log/ddl_failure.h"
#include "definitions/log/ddl_session.h"
#include "definitions/log/ddl_shared.h"
#include "remote/connection.h"
#include "remote/statements/contention.h"
#include "remote/statements/metadata.h"
#include "remote/connections/fence.h"
#include "cluster/locks/lockers.h"
#include "cluster/members/members.h"
#include "cluster/locks/table_locks.h"
#include "base/ddl_settings.h"
#include "definitions/log/ddl_store.h"
#include "base/quote.h"
#include "topology/topology.h"

/* In seconds; compute nodes without a report for this time are not waited for. */
#define SILENT_SECONDS 5

/* For so long a statement relies on the versions of the other compute nodes. */
#define VERSIONS_MILLISECONDS 200

#define CLOSURE "kluster_closure"
#define INTENTS "kluster_ddl_intents"
#define PROGRESS "kluster_ddl_progress"
#define SEQUENCES "kluster_shared_sequences"
#define MOVING "kluster_moving_tables"
#define MOVE_REQUESTS "kluster_move_requests"
#define TABLES_LOCK "DDL tables"

/* The only lock that compute nodes of version 1.0 know. All clusters on the metadata server share it. */
#define OLDER_LOCK "DDL"

/* A query for the current metadata server. */
typedef struct Question
{
	const char *sql;
	char *answer;
	uint64 session; /* number of the connection that has answered */
} Question;

static void
attempt_question(void *argument)
{
	Question *question = argument;
	KlusterConnection *connection = kluster_metadata_connection();

	question->session = kluster_connection_number(connection);
	question->answer = kluster_value(connection, question->sql);
}

/* Checked first, because the account may not have the privilege to create tables. */
static bool
has_private_tables(void)
{
	return kluster_metadata_number(
			   psprintf("SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s"
						" AND TABLE_NAME IN ('" INTENTS "', '" PROGRESS "', '" SEQUENCES "')",
						kluster_literal(kluster_topology()->metadata_database))) == 3;
}

static void
create_private_tables(void)
{
	(void) kluster_metadata_execute(psprintf(
		"CREATE TABLE IF NOT EXISTS %s (id bigint unsigned NOT NULL AUTO_INCREMENT PRIMARY KEY,"
		" cluster_id int unsigned NOT NULL, comp_id int unsigned NOT NULL, token bigint unsigned NOT NULL,"
		" shard_id int unsigned NOT NULL, take_back mediumtext NULL, guard_database varchar(64) NULL,"
		" guard_table varchar(64) NULL, mark varchar(128) NULL, at_commit mediumtext NULL,"
		" when_made timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP, KEY cluster_id (cluster_id))",
		kluster_metadata_table(INTENTS)));
	(void) kluster_metadata_execute(psprintf(
		"CREATE TABLE IF NOT EXISTS %s (cluster_id int unsigned NOT NULL, comp_id int unsigned NOT NULL,"
		" op_id bigint unsigned NOT NULL, seen timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),"
		" PRIMARY KEY (cluster_id, comp_id))",
		kluster_metadata_table(PROGRESS)));
	(void) kluster_metadata_execute(psprintf(
		"CREATE TABLE IF NOT EXISTS %s (cluster_id int unsigned NOT NULL, id varchar(255) NOT NULL,"
		" next_value bigint NOT NULL, exhausted tinyint NOT NULL DEFAULT 0, PRIMARY KEY (cluster_id, id))"
		" CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin",
		kluster_metadata_table(SEQUENCES)));
}

/* The jobs of pg_restore take turns, and one index can need hours. */
static int
lock_seconds(void)
{
	bool is_restore = application_name != NULL && strcmp(application_name, "pg_restore") == 0;

	return is_restore ? SECS_PER_DAY : kluster_ddl_lock_timeout;
}

/* Returns the number of the connection that has the lock. If it breaks, the server releases the lock. */
static uint64
lock_or_fail(const char *name)
{
	Question question = {.sql = psprintf("SELECT GET_LOCK(%s, %d)", kluster_literal(name), lock_seconds())};

	kluster_keep_metadata_session(true);
	kluster_note_wait(KLUSTER_FOR_DEFINITIONS, 0, name);
	kluster_insist(attempt_question, &question);
	kluster_end_wait();
	if (kluster_number_of(question.answer) != 1)
		ereport(
			ERROR,
			(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			 errmsg("another session of the cluster has been running DDL for more than %d seconds",
					lock_seconds()),
			 errhint(
				 "DDL takes turns while a job switches tables, and while a compute node has an earlier version. Try again, or raise kluster.ddl_lock_timeout.")));
	return question.session;
}

/*
 * Creates the private tables under a separate lock. If two sessions create the same table, MySQL ends one of
 * them with a deadlock if it holds a named lock (seen with 9.7), and a session that changes definitions does.
 */
void
kluster_store_prepare(void)
{
	static bool made = false;

	if (made)
		return;
	if (!has_private_tables())
	{
		(void) lock_or_fail(TABLES_LOCK);
		PG_TRY();
		{
			create_private_tables();
		}
		PG_FINALLY();
		{
			(void) kluster_value(kluster_metadata_connection(),
								 psprintf("SELECT RELEASE_LOCK(%s)", kluster_literal(TABLES_LOCK)));
		}
		PG_END_TRY();
	}
	made = true;
}

/* Do compute nodes report their versions? The table of an earlier manager has no column for this. */
static bool
has_versions(void)
{
	static bool found = false;

	if (!found)
		found = kluster_metadata_number(
					psprintf("SELECT COUNT(*) FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s"
							 " AND TABLE_NAME = '" PROGRESS "' AND COLUMN_NAME = 'extension_version'",
							 kluster_literal(kluster_topology()->metadata_database))) > 0;
	return found;
}

/* An SQL condition: the cluster may have compute nodes of version 1.0. */
static char *
has_older_nodes(void)
{
	if (!has_versions())
		return pstrdup("TRUE");
	return psprintf("EXISTS (SELECT 1 FROM %s WHERE cluster_id = %u AND extension_version IS NULL)",
					kluster_metadata_table(PROGRESS), kluster_topology()->cluster_id);
}

/*
 * In MySQL every account can take a lock if it knows the name. So the name is derived from the cluster's
 * password.
 */
static char *
lock_name(void)
{
	Datum secret = CStringGetTextDatum(kluster_topology()->metadata_password);
	Datum hash = DirectFunctionCall2(binary_encode, DirectFunctionCall1(sha256_bytea, secret),
									 CStringGetTextDatum("hex"));

	return psprintf("DDL %.40s", TextDatumGetCString(hash));
}

/* A statement asks again for each partition and each index. */
bool
kluster_store_has_nodes_before(int minor)
{
	static TimestampTz statement = 0;
	static TimestampTz asked = 0;
	static uint64 lowest = 0;

	if (!has_versions())
		return true;
	if (MyProcPort == NULL || statement != GetCurrentStatementStartTimestamp() ||
		TimestampDifferenceExceeds(asked, GetCurrentTimestamp(), VERSIONS_MILLISECONDS))
	{
		lowest = kluster_metadata_number(psprintf(
			"SELECT COALESCE(MIN(CAST(SUBSTRING_INDEX(COALESCE(extension_version, '1.0'), '.', -1) AS UNSIGNED)), %d)"
			" FROM %s WHERE cluster_id = %u AND comp_id <> %u",
			PG_INT32_MAX, kluster_metadata_table(PROGRESS), kluster_topology()->cluster_id,
			kluster_topology()->comp_id));
		statement = GetCurrentStatementStartTimestamp();
		asked = GetCurrentTimestamp();
	}
	return lowest < (uint64) minor;
}

bool
kluster_store_has_earlier_nodes(void)
{
	return kluster_store_has_nodes_before(3);
}

char **
kluster_store_closure(void)
{
	static bool has_view = false;
	List *rows;

	has_view = has_view || kluster_metadata_has(CLOSURE);
	if (!has_view)
		return NULL;
	rows = kluster_metadata_rows(psprintf("SELECT reason, hint FROM %s", kluster_metadata_table(CLOSURE)));
	return rows == NIL ? NULL : linitial(rows);
}

bool
kluster_store_lock_is_free(void)
{
	return kluster_metadata_number(psprintf("SELECT IS_FREE_LOCK(%s)", kluster_literal(lock_name()))) == 1;
}

bool
kluster_store_lock_work_of(uint64 token)
{
	kluster_keep_metadata_session(true);
	return kluster_metadata_number(psprintf("SELECT GET_LOCK('DDL work " UINT64_FORMAT "', 0)", token)) == 1;
}

uint64
kluster_store_lock(void)
{
	uint64 session = lock_or_fail(lock_name());

	kluster_note_definitions_lock(true);
	return session;
}

void
kluster_store_lock_older(void)
{
	if (kluster_metadata_number(psprintf("SELECT %s", has_older_nodes())) > 0)
		(void) lock_or_fail(OLDER_LOCK);
	kluster_store_prepare();
}

void
kluster_store_unlock(void)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;

	kluster_note_definitions_lock(false);
	PG_TRY();
	{
		KlusterConnection *connection = kluster_metadata_connection();

		/* The mark of the session is such a lock too. */
		kluster_execute(connection, psprintf("DO RELEASE_ALL_LOCKS(); %s", kluster_greeting_text(connection)),
						NULL);
	}
	PG_CATCH();
	{
		/* The connection is broken, so the server releases the lock itself. */
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	kluster_keep_metadata_session(false);
}

uint64
kluster_store_new_token(void)
{
	return kluster_metadata_number("SELECT UUID_SHORT()");
}

uint64
kluster_store_newest(void)
{
	return kluster_metadata_number(psprintf("SELECT COALESCE(MAX(id), 0) FROM %s", kluster_ddl_log_table()));
}

bool
kluster_store_new_intents(const List *intents, bool needs_lock)
{
	const KlusterTopology *topology = kluster_topology();
	uint64 token = ((const KlusterIntent *) linitial(intents))->token;
	char *whose = psprintf("cluster_id = %u AND token = " UINT64_FORMAT, topology->cluster_id, token);
	char *source = needs_lock ? psprintf("FROM DUAL WHERE IS_USED_LOCK(%s) = CONNECTION_ID()",
										 kluster_literal(lock_name()))
							  : kluster_while_locker_lives(token);
	KlusterConnection *connection;
	StringInfoData sql;
	const ListCell *cell;
	const ListCell *id;
	List *ids;
	uint64 inserted;

	initStringInfo(&sql);
	appendStringInfo(
		&sql,
		"INSERT INTO %s (cluster_id, comp_id, token, shard_id, take_back, guard_database, guard_table, mark, at_commit)"
		" SELECT %u, %u, " UINT64_FORMAT ", s, u, d, t, m, c FROM (SELECT 1 %s) AS alive, (",
		kluster_metadata_table(INTENTS), topology->cluster_id, topology->comp_id, token, source);
	foreach(cell, intents)
	{
		const KlusterIntent *intent = lfirst(cell);

		appendStringInfo(&sql, "%sSELECT %d n, %u s, %s u, %s d, %s t, %s m, %s c",
						 foreach_current_index(cell) == 0 ? "" : " UNION ALL ", foreach_current_index(cell),
						 intent->shard, kluster_literal(intent->undo),
						 kluster_literal(intent->guard_database), kluster_literal(intent->guard_table),
						 kluster_literal(intent->mark), kluster_literal(intent->at_commit));
	}
	appendStringInfoString(&sql, ") AS new ORDER BY n");
	connection = kluster_metadata_connection();
	kluster_execute(connection, sql.data, &inserted);
	if (inserted == 0)
		return false;
	/* Other sessions may have got ids in between. */
	ids = kluster_rows(connection,
					   list_length(intents) == 1
						   ? "SELECT LAST_INSERT_ID()"
						   : psprintf("SELECT id FROM %s WHERE %s AND id >= LAST_INSERT_ID() ORDER BY id",
									  kluster_metadata_table(INTENTS), whose));
	forboth(cell, intents, id, ids)
		((KlusterIntent *) lfirst(cell))->id = kluster_number_of(((char **) lfirst(id))[0]);
	return list_length(ids) == list_length(intents);
}

int
kluster_store_count_intents(uint64 token)
{
	return (int) kluster_metadata_number(
		psprintf("SELECT COUNT(*) FROM %s WHERE cluster_id = %u AND token = " UINT64_FORMAT,
				 kluster_metadata_table(INTENTS), kluster_topology()->cluster_id, token));
}

char *
kluster_store_put_off_text(uint64 id, const char *at_commit)
{
	return psprintf("UPDATE %s SET at_commit = %s WHERE id = " UINT64_FORMAT, kluster_metadata_table(INTENTS),
					kluster_literal(at_commit), id);
}

bool
kluster_store_has_intent(uint64 id)
{
	return kluster_metadata_number(psprintf("SELECT COUNT(*) FROM %s WHERE id = " UINT64_FORMAT,
											kluster_metadata_table(INTENTS), id)) > 0;
}

bool
kluster_store_has_left_work(uint32 shard)
{
	return kluster_metadata_number(psprintf(
			   "SELECT COUNT(*) FROM %s i WHERE cluster_id = %u AND shard_id = %u AND LOCATE(token, at_commit) = 0 AND NOT %s",
			   kluster_metadata_table(INTENTS), kluster_topology()->cluster_id, shard,
			   kluster_locker_exists("i.token"))) > 0;
}

void
kluster_store_forget_intents(const List *intents)
{
	StringInfoData ids;
	const ListCell *cell;

	initStringInfo(&ids);
	foreach(cell, intents)
		appendStringInfo(&ids, "%s" UINT64_FORMAT, ids.len == 0 ? "" : ", ",
						 ((const KlusterIntent *) lfirst(cell))->id);
	if (intents != NIL)
		(void) kluster_metadata_execute(
			psprintf("DELETE FROM %s WHERE id IN (%s)", kluster_metadata_table(INTENTS), ids.data));
}

static char *
copied(const char *value)
{
	return value == NULL ? NULL : pstrdup(value);
}

List *
kluster_store_intents(uint64 token)
{
	const char *whose = token != 0				? psprintf("token = " UINT64_FORMAT, token)
						: kluster_has_members() ? psprintf("NOT %s", kluster_locker_exists("i.token"))
												: "TRUE";
	KlusterResult *result;
	char **values;
	unsigned long *lengths;
	List *intents = NIL;

	result = kluster_query(
		kluster_metadata_connection(),
		psprintf(
			"SELECT id, token, shard_id, take_back, guard_database, guard_table, mark, at_commit,"
			" EXISTS (SELECT 1 FROM %s l WHERE l.txn_id = i.token) FROM %s i WHERE cluster_id = %u AND %s ORDER BY id",
			kluster_ddl_log_table(), kluster_metadata_table(INTENTS), kluster_topology()->cluster_id, whose));
	while (kluster_fetch(result, &values, &lengths))
	{
		KlusterIntent *intent = palloc(sizeof(KlusterIntent));

		intent->id = strtoull(values[0], NULL, 10);
		intent->token = strtoull(values[1], NULL, 10);
		intent->shard = (uint32) strtoul(values[2], NULL, 10);
		intent->undo = copied(values[3]);
		intent->guard_database = copied(values[4]);
		intent->guard_table = copied(values[5]);
		intent->mark = copied(values[6]);
		intent->at_commit = copied(values[7]);
		intent->committed = strcmp(values[8], "1") == 0;
		intents = lappend(intents, intent);
	}
	kluster_close(result);
	return intents;
}

/* The source text with its settings in a comment at the start, which MySQL and readers can ignore. */
static char *
source_with_settings(const KlusterLogEntry *entry)
{
	const char *settings = entry->unseen == NULL
							   ? entry->settings
							   : kluster_with_note(entry->settings, KLUSTER_UNSEEN_NOTE, entry->unseen);

	return settings == NULL ? pstrdup(entry->source) : psprintf("/*kluster %s*/ %s", settings, entry->source);
}

/*
 * An INSERT without effect if another transaction may have changed definitions (see kluster_store_append()).
 * Names of PostgreSQL objects have at most 63 bytes, so they fit.
 */
static char *
append_text(uint64 token, uint64 seen, const KlusterLogEntry *entry)
{
	char *database =
		kluster_literal(entry->database != NULL ? entry->database : get_database_name(MyDatabaseId));
	uint32 node = kluster_topology()->comp_id;

	return psprintf(
		"INSERT INTO %s (objname, db_name, schema_name, user_name, role_name, search_path, optype, objtype, sql_src,"
		" sql_storage_node, target_shard_id, initiator, txn_id)"
		" SELECT %s, %s, %s, %s, %s, %s, %s, %s, %s, '', %u, %u, " UINT64_FORMAT " FROM DUAL"
		" WHERE IS_USED_LOCK(%s) = CONNECTION_ID() AND (IS_USED_LOCK('" OLDER_LOCK
		"') = CONNECTION_ID() OR NOT %s)"
		" AND NOT EXISTS (SELECT 1 FROM %s WHERE id > " UINT64_FORMAT
		" AND db_name = %s AND initiator <> %u)",
		kluster_ddl_log_table(), kluster_literal(entry->object_name), database,
		kluster_literal(entry->schema), kluster_literal(entry->user), kluster_literal(entry->role),
		kluster_literal(entry->search_path), kluster_literal(entry->operation),
		kluster_literal(entry->object_type), kluster_literal(source_with_settings(entry)), entry->shard, node,
		token, kluster_literal(lock_name()), has_older_nodes(), kluster_ddl_log_table(), seen, database,
		node);
}

uint64
kluster_store_append(uint64 token, uint64 seen, List *entries, List *statements)
{
	/*
	 * Everything must run in one session: a new one would not be in the transaction and would commit each
	 * statement.
	 */
	KlusterConnection *connection = kluster_metadata_connection();
	ListCell *cell;
	uint64 id;

	/* Ends the transaction of an earlier attempt. */
	kluster_execute(connection, "ROLLBACK", NULL);
	kluster_execute(connection, "START TRANSACTION", NULL);
	if (kluster_is_locker() &&
		kluster_value(connection, psprintf("SELECT 1 %s", kluster_while_locker_lives(token))) == NULL)
		kluster_fail_abandoned();
	foreach(cell, entries)
	{
		uint64 inserted;

		kluster_execute(connection, append_text(token, seen, lfirst(cell)), &inserted);
		if (inserted == 0)
			return 0;
	}
	id = kluster_number_of(kluster_value(connection, "SELECT LAST_INSERT_ID()"));
	foreach(cell, statements)
		kluster_execute(connection, lfirst(cell), NULL);
	/* Uses the key with the cluster's id, so that it does not wait for rows of other clusters. */
	kluster_execute(connection,
					psprintf("DELETE FROM %s WHERE cluster_id = %u AND token = " UINT64_FORMAT
							 " AND at_commit IS NULL",
							 kluster_metadata_table(INTENTS), kluster_topology()->cluster_id, token),
					NULL);
	return id;
}

bool
kluster_store_has(uint64 token)
{
	return kluster_metadata_number(psprintf("SELECT COUNT(*) FROM %s WHERE txn_id = " UINT64_FORMAT,
											kluster_ddl_log_table(), token)) > 0;
}

uint64
kluster_store_last_entry(uint64 token, uint64 after)
{
	return kluster_metadata_number(psprintf("SELECT MAX(id) FROM %s WHERE id > " UINT64_FORMAT
											" AND txn_id = " UINT64_FORMAT,
											kluster_ddl_log_table(), after, token));
}

static KlusterCompacted
read_mark(const char *text)
{
	KlusterCompacted mark;

	if (sscanf(text, "snapshot " UINT64_FORMAT " %d %d %d", &mark.compaction, &mark.place,
			   &mark.postgres_major, &mark.extension_minor) != 4)
		return (KlusterCompacted){0};
	return mark;
}

List *
kluster_store_read_entries(const char *query)
{
	KlusterResult *result;
	char **values;
	unsigned long *lengths;
	List *entries = NIL;

	result = kluster_query(kluster_metadata_connection(), query);
	while (kluster_fetch(result, &values, &lengths))
	{
		KlusterLoggedEntry *entry = palloc0(sizeof(KlusterLoggedEntry));

		entry->id = strtoull(values[0], NULL, 10);
		entry->token = strtoull(values[1], NULL, 10);
		entry->initiator = (uint32) strtoul(values[2], NULL, 10);
		entry->shard = (uint32) strtoul(values[3], NULL, 10);
		entry->database = pstrdup(values[4]);
		entry->user = pstrdup(values[5]);
		entry->role = pstrdup(values[6]);
		entry->search_path = pstrdup(values[7]);
		entry->operation = pstrdup(values[8]);
		entry->source = pstrdup(values[9]);
		entry->compacted = read_mark(values[10]);
		entries = lappend(entries, entry);
	}
	kluster_close(result);
	return entries;
}

static List *
read_entries(const char *condition)
{
	return kluster_store_read_entries(psprintf(
		"SELECT id, txn_id, initiator, target_shard_id, db_name, user_name, role_name, search_path, optype, sql_src,"
		" sql_storage_node FROM %s WHERE %s",
		kluster_ddl_log_table(), condition));
}

List *
kluster_store_entries(uint64 after, uint64 up_to, const char *database, int limit)
{
	return read_entries(
		psprintf("id > " UINT64_FORMAT " AND id <= " UINT64_FORMAT "%s ORDER BY id LIMIT %d", after, up_to,
				 database == NULL ? "" : psprintf(" AND db_name = %s", kluster_literal(database)), limit));
}

List *
kluster_store_role_entries(uint64 up_to)
{
	return read_entries(psprintf("objtype = 'role_or_group' AND id <= " UINT64_FORMAT " ORDER BY id", up_to));
}

bool
kluster_store_has_snapshots(void)
{
	static bool found = false;

	found = found || kluster_metadata_has(KLUSTER_SNAPSHOTS);
	return found;
}

static const char *
fault_assignments(void)
{
	if (!kluster_store_has_snapshots())
		return "";
	return psprintf(", stopped_at = " UINT64_FORMAT ", local_changes = %u",
					kluster_ddl_has_given_up() ? kluster_ddl_failure().id : 0,
					kluster_ddl_progress().local_changes);
}

void
kluster_store_report(uint64 applied)
{
	const KlusterTopology *topology = kluster_topology();
	bool versions;

	kluster_store_prepare();
	versions = has_versions();
	(void) kluster_metadata_execute(
		psprintf("INSERT INTO %s (cluster_id, comp_id, op_id, seen%s) VALUES (%u, %u, " UINT64_FORMAT
				 ", CURRENT_TIMESTAMP(3)%s)"
				 " ON DUPLICATE KEY UPDATE op_id = VALUES(op_id), seen = VALUES(seen)%s%s",
				 kluster_metadata_table(PROGRESS), versions ? ", extension_version" : "",
				 topology->cluster_id, topology->comp_id, applied, versions ? ", '" KLUSTER_VERSION "'" : "",
				 versions ? ", extension_version = VALUES(extension_version)" : "", fault_assignments()));
}

char *
kluster_store_behind(uint64 id)
{
	const char *works = kluster_store_has_snapshots() ? " AND stopped_at = 0" : "";
	const KlusterTopology *topology = kluster_topology();

	return kluster_value(
		kluster_metadata_connection(),
		psprintf("SELECT GROUP_CONCAT(comp_id ORDER BY comp_id SEPARATOR ', ') FROM %s WHERE cluster_id = %u"
				 " AND comp_id <> %u AND op_id < " UINT64_FORMAT
				 " AND seen > CURRENT_TIMESTAMP(3) - INTERVAL %d SECOND%s",
				 kluster_metadata_table(PROGRESS), topology->cluster_id, topology->comp_id, id,
				 SILENT_SECONDS, works));
}

static bool
knows_moves(void)
{
	static bool found = false;

	found = found || kluster_metadata_has(MOVING);
	return found;
}

bool
kluster_store_find_move(const char *condition, KlusterMove *move)
{
	char *answer;

	if (!knows_moves())
		return false;
	answer =
		kluster_metadata_value(psprintf("SELECT CONCAT(job_id, ' ', table_name) FROM %s WHERE %s LIMIT 1",
										kluster_metadata_table(MOVING), condition));
	if (answer == NULL)
		return false;
	move->table = strchr(answer, ' ') + 1;
	move->job = pnstrdup(answer, move->table - answer - 1);
	return true;
}

bool
kluster_store_accepts_moves(void)
{
	return kluster_metadata_has(MOVE_REQUESTS);
}

void
kluster_store_request_move(uint64 token, uint32 from, const char *to, const char *table_name)
{
	/* May be executed again after a lost answer. */
	(void) kluster_metadata_execute(psprintf(
		"INSERT IGNORE INTO %s (token, cluster_id, source_shard, target_shard, table_name, user_name) VALUES (" UINT64_FORMAT
		", %u, %u, %s, %s, %s)",
		kluster_metadata_table(MOVE_REQUESTS), token, kluster_topology()->cluster_id, from,
		kluster_literal(to), kluster_literal(table_name),
		kluster_literal(GetUserNameFromId(GetUserId(), false))));
	kluster_wake_manager();
}

KlusterMoveState
kluster_store_requested_move(uint64 token)
{
	KlusterMoveState state = {0};
	char *answer = kluster_metadata_value(psprintf(
		"SELECT CONCAT(state, ' ', COALESCE(job_id, 0), ' ', message) FROM %s WHERE token = " UINT64_FORMAT,
		kluster_metadata_table(MOVE_REQUESTS), token));
	char *job = answer == NULL ? NULL : strchr(answer, ' ') + 1;
	char *message = job == NULL ? NULL : strchr(job, ' ') + 1;

	if (message == NULL)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("the request to move the table is lost")));
	if (*job != '0')
		state.job = pnstrdup(job, message - job - 1);
	state.done = strncmp(answer, "done ", 5) == 0;
	if (strncmp(answer, "failed ", 7) == 0)
		state.failure = message;
	return state;
}

List *
kluster_store_databases_like(uint32 shard, const char *prefix)
{
	KlusterResult *result;
	char **values;
	unsigned long *lengths;
	List *names = NIL;

	result = kluster_query(
		kluster_ddl_connection(shard),
		psprintf(
			"SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE LEFT(SCHEMA_NAME, CHAR_LENGTH(%s)) = %s",
			kluster_literal(prefix), kluster_literal(prefix)));
	while (kluster_fetch(result, &values, &lengths))
		names = lappend(names, pstrdup(values[0]));
	kluster_close(result);
	return names;
}
