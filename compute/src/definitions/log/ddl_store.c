/*
 * ddl_store.c: data for schema changes on the metadata server.
 */
#include "postgres.h"

#include "commands/dbcommands.h"
#include "datatype/timestamp.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/varlena.h"

#include "base/caught.h"
#include "remote/connection.h"
#include "remote/statements/contention.h"
#include "base/ddl_settings.h"
#include "definitions/log/ddl_store.h"
#include "base/quote.h"
#include "topology/topology.h"

/* In seconds; compute nodes without a report for this time are not waited for. */
#define SILENT_SECONDS 5

#define INTENTS "kluster_ddl_intents"
#define PROGRESS "kluster_ddl_progress"
#define SEQUENCES "kluster_shared_sequences"
#define MOVING "kluster_moving_tables"
#define MOVE_REQUESTS "kluster_move_requests"
#define TABLES_LOCK "DDL tables"

/* The only lock that compute nodes of version 1.0 know. All clusters on the metadata server share it. */
#define OLDER_LOCK "DDL"

/* The quoted name of a table in the metadata database. */
static char *
table(const char *name)
{
	StringInfoData out;

	initStringInfo(&out);
	kluster_append_identifier(&out, kluster_topology()->metadata_database);
	appendStringInfoChar(&out, '.');
	kluster_append_identifier(&out, name);
	return out.data;
}

static char *
log_name(void)
{
	return psprintf("ddl_ops_log_%s", kluster_topology()->cluster_name);
}

static char *
literal(const char *value)
{
	StringInfoData out;

	if (value == NULL)
		return pstrdup("NULL");
	initStringInfo(&out);
	kluster_append_literal(&out, value, strlen(value));
	return out.data;
}

static void
attempt_statement(void *argument)
{
	kluster_execute(kluster_metadata_connection(), argument, NULL);
}

/*
 * Must not be used within a MySQL transaction, because it may use a new session and may execute the statement
 * several times.
 */
static void
execute(char *sql)
{
	kluster_insist(attempt_statement, sql);
}

/*
 * The only value of a query's only row; NULL without a row. Reads the whole result, so that the connection
 * can be used for the commit.
 */
static char *
query_value(KlusterConnection *connection, const char *sql)
{
	KlusterResult *result = kluster_query(connection, sql);
	char **values;
	unsigned long *lengths;
	char *value = NULL;

	while (kluster_fetch(result, &values, &lengths))
		if (values[0] != NULL)
			value = pstrdup(values[0]);
	kluster_close(result);
	return value;
}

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
	question->answer = query_value(connection, question->sql);
}

static char *
ask(const char *sql)
{
	Question question = {.sql = sql};

	kluster_insist(attempt_question, &question);
	return question.answer;
}

static uint64
number_of(const char *value)
{
	return value == NULL ? 0 : strtoull(value, NULL, 10);
}

static uint64
query_number(const char *sql)
{
	return number_of(ask(sql));
}

/* Checked first, because the account may not have the privilege to create tables. */
static bool
has_private_tables(void)
{
	return query_number(psprintf("SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s"
								 " AND TABLE_NAME IN ('" INTENTS "', '" PROGRESS "', '" SEQUENCES "')",
								 literal(kluster_topology()->metadata_database))) == 3;
}

static void
create_private_tables(void)
{
	execute(psprintf(
		"CREATE TABLE IF NOT EXISTS %s (id bigint unsigned NOT NULL AUTO_INCREMENT PRIMARY KEY,"
		" cluster_id int unsigned NOT NULL, comp_id int unsigned NOT NULL, token bigint unsigned NOT NULL,"
		" shard_id int unsigned NOT NULL, take_back mediumtext NULL, guard_database varchar(64) NULL,"
		" guard_table varchar(64) NULL, mark varchar(128) NULL, at_commit mediumtext NULL,"
		" when_made timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP, KEY cluster_id (cluster_id))",
		table(INTENTS)));
	execute(psprintf(
		"CREATE TABLE IF NOT EXISTS %s (cluster_id int unsigned NOT NULL, comp_id int unsigned NOT NULL,"
		" op_id bigint unsigned NOT NULL, seen timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),"
		" PRIMARY KEY (cluster_id, comp_id))",
		table(PROGRESS)));
	execute(psprintf(
		"CREATE TABLE IF NOT EXISTS %s (cluster_id int unsigned NOT NULL, id varchar(255) NOT NULL,"
		" next_value bigint NOT NULL, exhausted tinyint NOT NULL DEFAULT 0, PRIMARY KEY (cluster_id, id))"
		" CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin",
		table(SEQUENCES)));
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
	Question question = {.sql = psprintf("SELECT GET_LOCK(%s, %d)", literal(name), lock_seconds())};

	kluster_insist(attempt_question, &question);
	if (number_of(question.answer) != 1)
		ereport(
			ERROR,
			(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			 errmsg("another session of the cluster has been running DDL for more than %d seconds",
					lock_seconds()),
			 errhint(
				 "Only one transaction of the cluster can run DDL at a time. Try again, or raise kluster.ddl_lock_timeout.")));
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
			(void) query_value(kluster_metadata_connection(),
							   psprintf("SELECT RELEASE_LOCK(%s)", literal(TABLES_LOCK)));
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
		found =
			query_number(psprintf("SELECT COUNT(*) FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s"
								  " AND TABLE_NAME = '" PROGRESS "' AND COLUMN_NAME = 'extension_version'",
								  literal(kluster_topology()->metadata_database))) > 0;
	return found;
}

/* An SQL condition: the cluster may have compute nodes of version 1.0. */
static char *
has_older_nodes(void)
{
	if (!has_versions())
		return pstrdup("TRUE");
	return psprintf("EXISTS (SELECT 1 FROM %s WHERE cluster_id = %u AND extension_version IS NULL)",
					table(PROGRESS), kluster_topology()->cluster_id);
}

bool
kluster_store_has_nodes_before_1_3(void)
{
	return !has_versions() ||
		   query_number(psprintf("SELECT COUNT(*) FROM %s WHERE cluster_id = %u"
								 " AND COALESCE(extension_version, '1.0') IN ('1.0', '1.1', '1.2')",
								 table(PROGRESS), kluster_topology()->cluster_id)) > 0;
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

uint64
kluster_store_lock(void)
{
	return lock_or_fail(lock_name());
}

void
kluster_store_lock_older(void)
{
	if (query_number(psprintf("SELECT %s", has_older_nodes())) > 0)
		(void) lock_or_fail(OLDER_LOCK);
	kluster_store_prepare();
}

void
kluster_store_unlock(void)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;

	PG_TRY();
	{
		(void) query_value(kluster_metadata_connection(), "SELECT RELEASE_ALL_LOCKS()");
	}
	PG_CATCH();
	{
		/* The connection is broken, so the server releases the lock itself. */
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
}

uint64
kluster_store_new_token(void)
{
	return query_number("SELECT UUID_SHORT()");
}

uint64
kluster_store_newest(void)
{
	return query_number(psprintf("SELECT COALESCE(MAX(id), 0) FROM %s", table(log_name())));
}

uint64
kluster_store_intent(const KlusterIntent *intent)
{
	const KlusterTopology *topology = kluster_topology();
	KlusterConnection *connection = kluster_metadata_connection();
	uint64 inserted;

	kluster_execute(
		connection,
		psprintf(
			"INSERT INTO %s (cluster_id, comp_id, token, shard_id, take_back, guard_database, guard_table, mark, at_commit)"
			" SELECT %u, %u, " UINT64_FORMAT
			", %u, %s, %s, %s, %s, %s FROM DUAL WHERE IS_USED_LOCK(%s) = CONNECTION_ID()",
			table(INTENTS), topology->cluster_id, topology->comp_id, intent->token, intent->shard,
			literal(intent->undo), literal(intent->guard_database), literal(intent->guard_table),
			literal(intent->mark), literal(intent->at_commit), literal(lock_name())),
		&inserted);
	return inserted == 0 ? 0 : number_of(query_value(connection, "SELECT LAST_INSERT_ID()"));
}

int
kluster_store_count_intents(uint64 token)
{
	return (int) query_number(
		psprintf("SELECT COUNT(*) FROM %s WHERE cluster_id = %u AND token = " UINT64_FORMAT, table(INTENTS),
				 kluster_topology()->cluster_id, token));
}

char *
kluster_store_put_off_text(uint64 id, const char *at_commit)
{
	return psprintf("UPDATE %s SET at_commit = %s WHERE id = " UINT64_FORMAT, table(INTENTS),
					literal(at_commit), id);
}

void
kluster_store_forget_intent(uint64 id)
{
	execute(psprintf("DELETE FROM %s WHERE id = " UINT64_FORMAT, table(INTENTS), id));
}

static char *
copied(const char *value)
{
	return value == NULL ? NULL : pstrdup(value);
}

List *
kluster_store_intents(void)
{
	KlusterResult *result;
	char **values;
	unsigned long *lengths;
	List *intents = NIL;

	result = kluster_query(
		kluster_metadata_connection(),
		psprintf(
			"SELECT id, token, shard_id, take_back, guard_database, guard_table, mark, at_commit,"
			" EXISTS (SELECT 1 FROM %s l WHERE l.txn_id = i.token) FROM %s i WHERE cluster_id = %u ORDER BY id",
			table(log_name()), table(INTENTS), kluster_topology()->cluster_id));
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
	return entry->settings == NULL ? pstrdup(entry->source)
								   : psprintf("/*kluster %s*/ %s", entry->settings, entry->source);
}

/*
 * An INSERT without effect if another transaction may have changed definitions (see kluster_store_append()).
 * Names of PostgreSQL objects have at most 63 bytes, so they fit.
 */
static char *
append_text(uint64 token, uint64 seen, const KlusterLogEntry *entry)
{
	char *database = literal(get_database_name(MyDatabaseId));
	uint32 node = kluster_topology()->comp_id;

	return psprintf(
		"INSERT INTO %s (objname, db_name, schema_name, user_name, role_name, search_path, optype, objtype, sql_src,"
		" sql_storage_node, target_shard_id, initiator, txn_id)"
		" SELECT %s, %s, %s, %s, %s, %s, %s, %s, %s, '', %u, %u, " UINT64_FORMAT " FROM DUAL"
		" WHERE IS_USED_LOCK(%s) = CONNECTION_ID() AND (IS_USED_LOCK('" OLDER_LOCK
		"') = CONNECTION_ID() OR NOT %s)"
		" AND NOT EXISTS (SELECT 1 FROM %s WHERE id > " UINT64_FORMAT
		" AND db_name = %s AND initiator <> %u)",
		table(log_name()), literal(entry->object_name), database, literal(entry->schema),
		literal(entry->user), literal(entry->role), literal(entry->search_path), literal(entry->operation),
		literal(entry->object_type), literal(source_with_settings(entry)), entry->shard, node, token,
		literal(lock_name()), has_older_nodes(), table(log_name()), seen, database, node);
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
	foreach(cell, entries)
	{
		uint64 inserted;

		kluster_execute(connection, append_text(token, seen, lfirst(cell)), &inserted);
		if (inserted == 0)
			return 0;
	}
	id = number_of(query_value(connection, "SELECT LAST_INSERT_ID()"));
	foreach(cell, statements)
		kluster_execute(connection, lfirst(cell), NULL);
	/* Uses the key with the cluster's id, so that it does not wait for rows of other clusters. */
	kluster_execute(connection,
					psprintf("DELETE FROM %s WHERE cluster_id = %u AND token = " UINT64_FORMAT
							 " AND at_commit IS NULL",
							 table(INTENTS), kluster_topology()->cluster_id, token),
					NULL);
	return id;
}

bool
kluster_store_has(uint64 token)
{
	return query_number(psprintf("SELECT COUNT(*) FROM %s WHERE txn_id = " UINT64_FORMAT, table(log_name()),
								 token)) > 0;
}

static List *
read_entries(const char *condition)
{
	KlusterResult *result;
	char **values;
	unsigned long *lengths;
	List *entries = NIL;

	result = kluster_query(
		kluster_metadata_connection(),
		psprintf(
			"SELECT id, txn_id, initiator, target_shard_id, db_name, user_name, role_name, search_path, optype, sql_src"
			" FROM %s WHERE %s",
			table(log_name()), condition));
	while (kluster_fetch(result, &values, &lengths))
	{
		KlusterLoggedEntry *entry = palloc(sizeof(KlusterLoggedEntry));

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
		entries = lappend(entries, entry);
	}
	kluster_close(result);
	return entries;
}

List *
kluster_store_entries(uint64 after, uint64 up_to, const char *database, int limit)
{
	return read_entries(
		psprintf("id > " UINT64_FORMAT " AND id <= " UINT64_FORMAT "%s ORDER BY id LIMIT %d", after, up_to,
				 database == NULL ? "" : psprintf(" AND db_name = %s", literal(database)), limit));
}

List *
kluster_store_role_entries(uint64 up_to)
{
	return read_entries(psprintf("objtype = 'role_or_group' AND id <= " UINT64_FORMAT " ORDER BY id", up_to));
}

void
kluster_store_report(uint64 applied)
{
	const KlusterTopology *topology = kluster_topology();
	bool versions;

	kluster_store_prepare();
	versions = has_versions();
	execute(psprintf("INSERT INTO %s (cluster_id, comp_id, op_id, seen%s) VALUES (%u, %u, " UINT64_FORMAT
					 ", CURRENT_TIMESTAMP(3)%s)"
					 " ON DUPLICATE KEY UPDATE op_id = VALUES(op_id), seen = VALUES(seen)%s",
					 table(PROGRESS), versions ? ", extension_version" : "", topology->cluster_id,
					 topology->comp_id, applied, versions ? ", '" KLUSTER_VERSION "'" : "",
					 versions ? ", extension_version = VALUES(extension_version)" : ""));
}

char *
kluster_store_behind(uint64 id)
{
	const KlusterTopology *topology = kluster_topology();

	return query_value(
		kluster_metadata_connection(),
		psprintf("SELECT GROUP_CONCAT(comp_id ORDER BY comp_id SEPARATOR ', ') FROM %s WHERE cluster_id = %u"
				 " AND comp_id <> %u AND op_id < " UINT64_FORMAT
				 " AND seen > CURRENT_TIMESTAMP(3) - INTERVAL %d SECOND",
				 table(PROGRESS), topology->cluster_id, topology->comp_id, id, SILENT_SECONDS));
}

/* Only a manager creates this view, and gives compute nodes access to it. */
static bool
has_view(const char *name)
{
	return query_number(psprintf("SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s"
								 " AND TABLE_NAME = %s",
								 literal(kluster_topology()->metadata_database), literal(name))) > 0;
}

static bool
knows_moves(void)
{
	static bool found = false;

	found = found || has_view(MOVING);
	return found;
}

bool
kluster_store_find_move(const char *condition, KlusterMove *move)
{
	char *answer;

	if (!knows_moves())
		return false;
	answer = ask(psprintf("SELECT CONCAT(job_id, ' ', table_name) FROM %s WHERE %s LIMIT 1", table(MOVING),
						  condition));
	if (answer == NULL)
		return false;
	move->table = strchr(answer, ' ') + 1;
	move->job = pnstrdup(answer, move->table - answer - 1);
	return true;
}

bool
kluster_store_accepts_moves(void)
{
	return has_view(MOVE_REQUESTS);
}

void
kluster_store_request_move(uint64 token, uint32 from, const char *to, const char *table_name)
{
	/* May be executed again after a lost answer. */
	execute(psprintf(
		"INSERT IGNORE INTO %s (token, cluster_id, source_shard, target_shard, table_name, user_name) VALUES (" UINT64_FORMAT
		", %u, %u, %s, %s, %s)",
		table(MOVE_REQUESTS), token, kluster_topology()->cluster_id, from, literal(to), literal(table_name),
		literal(GetUserNameFromId(GetUserId(), false))));
}

KlusterMoveState
kluster_store_requested_move(uint64 token)
{
	KlusterMoveState state = {0};
	char *answer = ask(psprintf(
		"SELECT CONCAT(state, ' ', COALESCE(job_id, 0), ' ', message) FROM %s WHERE token = " UINT64_FORMAT,
		table(MOVE_REQUESTS), token));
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
			literal(prefix), literal(prefix)));
	while (kluster_fetch(result, &values, &lengths))
		names = lappend(names, pstrdup(values[0]));
	kluster_close(result);
	return names;
}
