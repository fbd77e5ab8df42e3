/*
 * targets.c: selects the shards for a statement.
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "parser/parse_coerce.h"
#include "parser/scansup.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "constraints/reference_ahead.h"
#include "read/covered_rows.h"
#include "read/own_changes.h"
#include "read/snapshot_rows.h"
#include "read/statistics/tally.h"
#include "remote/connection.h"
#include "remote/connections/failure.h"
#include "remote/connections/footprint.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "table/table_connection.h"
#include "table/table_shape.h"
#include "base/quote.h"
#include "remote/statements/metadata.h"
#include "remote/statements/statement.h"
#include "remote/transactions/isolation.h"
#include "write/sending/change_text.h"
#include "write/sending/journal.h"
#include "write/sending/key_reuse.h"
#include "write/sending/locked_duplicate.h"
#include "write/sending/snapshot_change.h"
#include "write/sending/targets.h"
#include "constraints/violation.h"

/*
 * The insert id that MySQL returns if the row existed already. The number of rows cannot be used, because it
 * is 1 in both cases for connections with CLIENT_FOUND_ROWS (MySQL manual, INSERT ... ON DUPLICATE KEY
 * UPDATE).
 */
#define DUPLICATE_ID UINT64CONST(0xFFFFFFFFFFFFFFFF)

/* Is it an expected duplicate? MySQL's message is: Duplicate entry '1' for key 'table.key'. */
static bool
is_expected(const char *message, const KlusterChange *change, const char *table)
{
	ListCell *cell;

	foreach(cell, change->conflicts->keys)
		if (kluster_names_key(message, table, lfirst(cell)))
			return true;
	return change->conflicts->keys == NIL;
}

/* Is each new row stored now, or has it a duplicate in one of the keys? */
static bool
has_all_rows(KlusterConnection *connection, const KlusterConflicts *conflicts)
{
	ListCell *cell;

	foreach(cell, conflicts->searches)
		if (*(const char *) lfirst(cell) == '\0' || !kluster_has_row(connection, lfirst(cell)))
			return false;
	return conflicts->searches != NIL;
}

/*
 * The first round waits for whoever writes the values. That writer can move them to a place that was searched before: another
 * partition, or a lower primary key in the same index.
 */
static bool
is_explained_by_arbiters(KlusterConnection *connection, const KlusterChange *change)
{
	const KlusterConflicts *conflicts = change->conflicts;
	bool has_rivals = conflicts->finds_rival != NULL && change->is_revocable;

	for (int round = 0; round < 2; round++)
		if (has_all_rows(connection, conflicts) ||
			(has_rivals && conflicts->finds_rival(conflicts->argument, change->row)))
			return true;
	return false;
}

/* Raises an error unless all warnings of the last statement are about expected duplicates. */
static void
check_warnings(KlusterConnection *connection, const KlusterChange *change)
{
	KlusterResult *warnings;
	int unseen = (int) mysql_warning_count(kluster_mysql(connection));
	const char *table;
	bool has_all = false;
	char **values;
	unsigned long *lengths;

	if (unseen == 0)
		return;
	table = kluster_table(change->relation)->table;
	warnings = kluster_query(connection, "SHOW WARNINGS");
	for (; kluster_fetch(warnings, &values, &lengths); unseen--)
	{
		unsigned int code = (unsigned int) atoi(values[1]);
		char *message = pstrdup(values[2]);

		if (code == ER_DUP_ENTRY && !has_all && !is_expected(message, change, table))
			has_all = is_explained_by_arbiters(connection, change);
		if (code == ER_DUP_ENTRY && (has_all || is_expected(message, change, table)))
			continue;
		kluster_raise_violation(change->relation, change->row,
								code == WARN_DATA_TRUNCATED ? ER_DATA_TOO_LONG : code, message);
		ereport(ERROR, (errcode(ERRCODE_FDW_ERROR), errmsg("a shard cannot store the row: %s", message),
						errdetail_internal("MySQL error %u.", code)));
	}
	kluster_close(warnings);
	if (unseen > 0)
		ereport(ERROR, (errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
						errmsg("a shard does not tell why it has skipped rows"),
						errhint("Set its max_error_count to 1024 or more.")));
}

/* Does this message of MySQL name a text column of the table? Rounded numbers get the same message. */
static bool
names_text_column(Oid relid, const char *message)
{
	Relation relation = table_open(relid, NoLock);
	bool names = false;

	for (int i = 0; !names && i < RelationGetDescr(relation)->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), i);

		names =
			!column->attisdropped && TypeCategory(column->atttypid) == TYPCATEGORY_STRING &&
			strstr(message, psprintf("column '%s' at", kluster_column_name(relid, column->attnum))) != NULL;
	}
	table_close(relation, NoLock);
	return names;
}

/* MySQL cuts white space that does not fit into a column, also in strict mode, and only leaves a note. */
static void
check_nothing_cut(KlusterConnection *connection, const KlusterChange *change)
{
	KlusterResult *notes;
	char **values;
	unsigned long *lengths;

	if (mysql_warning_count(kluster_mysql(connection)) == 0)
		return;
	notes = kluster_query(connection, "SHOW WARNINGS");
	while (kluster_fetch(notes, &values, &lengths))
		if (atoi(values[1]) == WARN_DATA_TRUNCATED && names_text_column(change->relation, values[2]))
			kluster_raise_violation(change->relation, change->row, ER_DATA_TOO_LONG, pstrdup(values[2]));
	kluster_close(notes);
}

/* Does a literal of this statement end with white space? */
static bool
may_be_cut(const char *sql)
{
	for (const char *at = strpbrk(sql, "'`"); at != NULL; at = strpbrk(at, "'`"))
	{
		at = kluster_skip_quoted(at);
		if (scanner_isspace(at[-2]) || at[-2] == '\v')
			return true;
	}
	return false;
}

void
kluster_append_duplicate_lock(StringInfo out, const char *column)
{
	appendStringInfoString(out, " ON DUPLICATE KEY UPDATE ");
	kluster_append_identifier(out, column);
	appendStringInfo(out, " = IF(LAST_INSERT_ID(" UINT64_FORMAT ") = 0, NULL, ", DUPLICATE_ID);
	kluster_append_identifier(out, column);
	appendStringInfoChar(out, ')');
}

void
kluster_append_duplicate_failure(StringInfo out, const char *column)
{
	StringInfoData name;

	initStringInfo(&name);
	kluster_append_identifier(&name, column);
	/* It overflows. With the column in it, MySQL cannot find that out in advance. */
	appendStringInfo(out, " ON DUPLICATE KEY UPDATE %s = ~0 + (%s <=> %s)", name.data, name.data, name.data);
}

static void
await_answer(KlusterConnection *connection)
{
	KlusterWaitingInsert insert = {{connection, kluster_look_for_duplicate}, connection->blame.relation};

	if (connection->later == NULL)
		return;
	insert.sql = kluster_find_outside(connection->later, "INSERT INTO ");
	kluster_long_wait = *insert.sql != '\0' && connection->blame.raise != NULL ? &insert.wait : NULL;
	PG_TRY();
	{
		kluster_await(connection);
	}
	PG_FINALLY();
	{
		kluster_long_wait = NULL;
	}
	PG_END_TRY();
}

/* The connection for the change. From now on its errors are reported for this table. */
static KlusterConnection *
connection_for(const KlusterChange *change, uint32 shard, KlusterAccess access)
{
	KlusterConnection *connection = kluster_connection_for(change->relation, shard, access);
	KlusterBlame blame = {kluster_raise_violation, change->relation, change->row};
	KlusterWrite write = {shard, kluster_is_managed(change->relation) ? change->relation : InvalidOid,
						  change->operation == CMD_INSERT, change->keeps_keys, change->estate == NULL};

	/* The running statement must end first, because it concerns another row. */
	await_answer(connection);
	kluster_before_write(&write);
	kluster_blame(connection, &blame);
	connection->wants_shard_keys = !kluster_is_managed(change->relation);
	return connection;
}

static const char *
with_hint(const KlusterChange *change, const char *sql)
{
	int verb = (int) strcspn(sql, " ");

	return change->hint == NULL ? sql : psprintf("%.*s /*+ %s */%s", verb, sql, change->hint, sql + verb);
}

static bool
is_refused(KlusterConnection *connection)
{
	return kluster_error_code(connection) == ER_DUP_ENTRY;
}

static bool
is_failed_attempt(KlusterConnection *connection)
{
	return is_refused(connection) || kluster_error_code(connection) == ER_DATA_OUT_OF_RANGE;
}

/* InnoDB leaves a row alone that gets the values which it has. */
static void
note_stored(const KlusterChange *change, KlusterConnection *connection)
{
	if (kluster_footprint(connection)->stored_level == 0 &&
		(change->operation != CMD_UPDATE || change->names_key || change->references != NIL ||
		 kluster_table(change->relation)->has_stamps))
		kluster_note_stored_rows(connection);
}

static void
send_later(const KlusterChange *change, KlusterConnection *connection)
{
	kluster_execute_later(connection, with_hint(change, change->sql));
	note_stored(change, connection);
}

static bool
send_text(const KlusterChange *change, KlusterConnection *connection, const char *sql, uint64 *affected,
		  bool (*is_expected)(KlusterConnection *))
{
	if (change->rider == NULL)
		return kluster_execute_as(connection, sql, change->sql, affected, is_expected);
	if (!kluster_execute_and_ask(connection, sql, change->sql, change->rider->sql, affected, is_expected))
		return false;
	kluster_end_rider(change->rider, connection);
	return true;
}

/* A table that is newer than the snapshot can be written, but not read. */
static bool
is_stopped(KlusterConnection *connection)
{
	return is_failed_attempt(connection) || kluster_error_code(connection) == ER_TABLE_DEF_CHANGED;
}

static int
count_rows(KlusterConnection *connection, const char *rows)
{
	return atoi(kluster_value(connection, psprintf("SELECT COUNT(*) FROM %s", rows)));
}

/* The rows that a change may cover (key_reuse.h). */
typedef struct Rivals
{
	const char *rows; /* NULL: none */
	int count;		  /* before the change */
} Rivals;

/* Mostly there are no rivals. So they are counted in the same request, which an overflow ends if there are some. */
static bool
send_after_count(const KlusterChange *change, KlusterConnection *connection, Rivals *rivals, uint64 *affected)
{
	const char *sql = with_hint(change, change->sql);

	if (change->savepoint != NULL)
		sql = psprintf("%s; %s", change->savepoint, sql);
	if (rivals->rows != NULL)
	{
		if (send_text(change, connection,
					  psprintf("SELECT ~0 + COUNT(*) INTO @kluster_held FROM %s; %s", rivals->rows, sql),
					  affected, is_stopped))
			return true;
		if (is_refused(connection))
			return false;
		if (kluster_error_code(connection) != ER_TABLE_DEF_CHANGED)
			rivals->count = count_rows(connection, rivals->rows);
	}
	return send_text(change, connection, sql, affected, change->is_attempt ? is_failed_attempt : is_refused);
}

/* With ON CONFLICT, one of several new rows can be the reason to skip another. */
static bool
fails_by_duplicate(const KlusterChange *change)
{
	return change->operation == CMD_INSERT && !change->is_attempt &&
		   (change->conflicts == NULL || (change->conflicts->keys != NIL && change->rows == 1));
}

/* False if a key refuses it. */
static bool
send_change(const KlusterChange *change, KlusterConnection *connection, Rivals *rivals, uint64 *affected)
{
	KlusterWaitingInsert insert = {{connection, kluster_look_for_duplicate},
								   change->relation,
								   change->sql,
								   change->conflicts != NULL ? change->conflicts->keys : change->arbiters};
	volatile bool is_done = false;

	kluster_long_wait = fails_by_duplicate(change) ? &insert.wait : NULL;
	PG_TRY();
	{
		is_done = send_after_count(change, connection, rivals, affected);
	}
	PG_FINALLY();
	{
		kluster_long_wait = NULL;
	}
	PG_END_TRY();
	return is_done;
}

/*
 * A query after the change would hide its warnings. That nothing refers to a changed row would not stay true if the change were taken
 * back.
 */
static KlusterChange
whole_request(const KlusterChange *change)
{
	KlusterChange whole = *change;
	bool is_recorded = kluster_record_change(&whole);

	if (change->is_revocable)
		whole.savepoint = "SAVEPOINT revocable";
	if (change->references != NIL && change->shard != KLUSTER_ALL_SHARDS && change->conflicts == NULL &&
		(!is_recorded || change->operation == CMD_INSERT) && !may_be_cut(change->sql))
		whole.rider = kluster_begin_rider(change->references, change->shard);
	return whole;
}

static uint64 execute(const KlusterChange *change, uint32 shard, KlusterAccess access);

static uint64
execute_singly(const KlusterChange *change, uint32 shard)
{
	Relation relation = table_open(change->relation, NoLock);
	TupleTableSlot *slot =
		MakeSingleTupleTableSlot(CreateTupleDescCopy(RelationGetDescr(relation)), &TTSOpsHeapTuple);
	KlusterChange one = *change;
	uint64 affected = 0;
	const ListCell *cell;

	table_close(relation, NoLock);
	one.hint = NULL;
	one.savepoint = NULL;
	one.rider = NULL;
	one.rows = 1;
	one.singles = NIL;
	foreach(cell, change->singles)
	{
		const KlusterSingle *single = lfirst(cell);

		one.sql = single->sql;
		one.row = single->row == NULL ? NULL : ExecStoreHeapTuple(single->row, slot, false);
		affected += execute(&one, shard, KLUSTER_WRITE);
	}
	return affected;
}

static uint64
execute(const KlusterChange *change, uint32 shard, KlusterAccess access)
{
	KlusterConnection *connection = connection_for(change, shard, access);
	const char *sql = change->sql;
	Rivals rivals = {NULL};
	uint64 affected;

	if (kluster_may_reuse_keys(change) && shard == kluster_reading_shard(change->shard))
		rivals.rows = kluster_rows_with_new_keys(change);
	if (!send_change(change, connection, &rivals, &affected))
	{
		if (change->is_attempt)
		{
			kluster_blame(connection, NULL);
			return 0;
		}
		if (change->singles != NIL)
			return execute_singly(change, shard);
		kluster_fail(connection, sql);
	}

	kluster_blame(connection, NULL);
	if (change->locks_duplicate && mysql_insert_id(kluster_mysql(connection)) == DUPLICATE_ID)
		affected = 0;
	if (affected > 0)
		note_stored(change, connection);
	if (change->conflicts != NULL)
		check_warnings(connection, change);
	else
		check_nothing_cut(connection, change);
	if (affected > 0 && rivals.count > 0 && count_rows(connection, rivals.rows) < rivals.count)
		kluster_note_covered_rows(change->relation);
	return affected;
}

static uint64
change_one(const KlusterChange *change, uint32 shard)
{
	return execute(change, shard, KLUSTER_WRITE);
}

static bool
may_change_primary_keys(const KlusterChange *change)
{
	const KlusterChangeText *text;
	const Bitmapset *keys;

	if (change->operation != CMD_UPDATE || change->keeps_primary_keys)
		return false;
	text = kluster_read_change(change->sql);
	KLUSTER_ASSERT(text != NULL);
	keys = kluster_key_columns(change->relation);
	for (int column = -1; (column = bms_next_member(keys, column)) >= 0;)
		if (kluster_assigned_value(text, kluster_column_name(change->relation, (AttrNumber) column)) != NULL)
			return true;
	return false;
}

/*
 * Executes the change on a shard whose copies are incomplete. There it can find fewer rows than on the first
 * shard, where it affected `first`. So an INSERT that skips existing rows would wrongly store them here.
 */
static void
change_filling(const KlusterChange *change, uint32 shard, uint64 first)
{
	if (change->conflicts != NULL && first > 0 && first < change->rows)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("shard %u was added for mirrored tables while the statement was running", shard),
				 errhint("Run the transaction again.")));
	if ((change->conflicts != NULL || change->locks_duplicate) && first == 0)
		return;
	if (change_one(change, shard) < first && may_change_primary_keys(change))
		ereport(
			ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg(
				 "cannot change the primary key of a row of mirrored table \"%s\" before new shard %u has got it",
				 get_rel_name(change->relation), shard),
			 errhint("Run the transaction again after the shard has been added.")));
}

static void
change_others(const KlusterChange *change, uint32 first_shard, uint64 first)
{
	List *others = kluster_other_mirrors(kluster_connection(first_shard, KLUSTER_WRITE));
	ListCell *cell;

	foreach(cell, others)
	{
		uint32 shard = (uint32) lfirst_int(cell);
		uint64 affected;

		if (kluster_is_filling(shard))
		{
			change_filling(change, shard, first);
			continue;
		}
		affected = change_one(change, shard);
		if (affected != first)
			ereport(ERROR, (errcode(ERRCODE_DATA_CORRUPTED),
							errmsg("a mirrored table differs between shards %u and %u", first_shard, shard),
							errdetail("A statement affected " UINT64_FORMAT " and " UINT64_FORMAT " rows.",
									  first, affected)));
	}
	list_free(others);
}

static void
note(const KlusterChange *change, uint64 rows)
{
	kluster_count_rows(change->relation, change->operation, rows);
	kluster_note_change(change->relation,
						change->estate != NULL ? change->estate->es_output_cid : GetCurrentCommandId(true));
}

static uint64
change_all(const KlusterChange *change)
{
	uint32 shard = kluster_reading_shard(change->shard);
	uint64 affected = execute(change, shard, KLUSTER_WRITE);
	KlusterChange certain = *change;

	/* The first shard decides for all. */
	certain.is_attempt = false;
	if (change->shard == KLUSTER_ALL_SHARDS && (affected > 0 || !change->is_attempt))
		change_others(&certain, shard, affected);
	if (affected > 0)
		note(change, affected);
	return affected;
}

static uint64
change_now(const KlusterChange *whole)
{
	return kluster_changes_snapshot(whole) ? kluster_change_snapshot(whole, change_all) : change_all(whole);
}

uint64
kluster_change(const KlusterChange *change)
{
	KlusterChange whole = whole_request(change);

	return change_now(&whole);
}

void
kluster_replay_change(const KlusterChange *change)
{
	if (change_one(change, change->shard) != change->rows)
		kluster_raise_concurrent_update();
}

void
kluster_take_back_change(uint32 shard)
{
	kluster_execute(kluster_connection(shard, KLUSTER_WRITE), "ROLLBACK TO SAVEPOINT revocable", NULL);

	/* If the change was the first one of its branch, MySQL has released all locks. */
	kluster_branch_epoch++;
}

static bool
is_locked(KlusterConnection *connection)
{
	return kluster_is_lock_refused(connection) || kluster_error_code(connection) == ER_DATA_OUT_OF_RANGE;
}

bool
kluster_change_unless_locked(const KlusterChange *change, const char *attempt, uint64 *affected)
{
	KlusterConnection *connection = connection_for(change, change->shard, KLUSTER_WRITE);
	bool is_done = kluster_execute_as(connection, attempt, change->sql, affected, is_locked);

	kluster_end_journal();
	kluster_blame(connection, NULL);
	if (is_done && *affected > 0)
	{
		check_nothing_cut(connection, change);
		note(change, *affected);
		note_stored(change, connection);
	}
	return is_done;
}

static void
change_rows_later(const KlusterChange *change)
{
	if (change->singles != NIL || change->shard == KLUSTER_ALL_SHARDS || kluster_changes_snapshot(change) ||
		may_be_cut(change->sql))
	{
		(void) change_now(change);
		return;
	}
	note(change, change->rows);
	send_later(change, connection_for(change, change->shard, KLUSTER_WRITE));
}

static void
insert_later(const KlusterChange *change)
{
	uint32 first = kluster_reading_shard(change->shard);
	List *others;
	ListCell *cell;

	note(change, change->rows);
	if (change->shard != KLUSTER_ALL_SHARDS &&
		(!kluster_cached_connection(KLUSTER_DATA, first)->begun || may_be_cut(change->sql)))
	{
		/* It may have to be repeated, or leave a note, so its answer is needed now. */
		(void) execute(change, change->shard, KLUSTER_WRITE);
		return;
	}
	if (change->shard != KLUSTER_ALL_SHARDS)
	{
		send_later(change, connection_for(change, change->shard, KLUSTER_WRITE));
		return;
	}
	(void) change_one(change, first);
	others = kluster_other_mirrors(kluster_connection(first, KLUSTER_WRITE));
	foreach(cell, others)
		send_later(change, connection_for(change, (uint32) lfirst_int(cell), KLUSTER_WRITE));
	list_free(others);
}

void
kluster_change_later(const KlusterChange *change)
{
	KlusterChange whole = whole_request(change);

	if (whole.savepoint != NULL || whole.rider != NULL ||
		(change->operation == CMD_INSERT && kluster_may_reuse_keys(change)))
		(void) change_now(&whole);
	else if (change->operation == CMD_INSERT)
		insert_later(change);
	else
		change_rows_later(change);
}

static void
await_change(KlusterConnection *connection, void *argument)
{
	if (connection->key.purpose == KLUSTER_DATA)
		await_answer(connection);
}

void
kluster_await_change(uint32 shard)
{
	if (shard == KLUSTER_ALL_SHARDS)
		kluster_each_connection(await_change, NULL);
	else
		await_answer(kluster_connection(shard, KLUSTER_READ));
}
