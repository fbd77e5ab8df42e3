/*
 * mirror_copy.c: copies the rows of mirrored tables to a new shard in small batches.
 *
 * Each call is a transaction. It locks the rows on the first shard, so that the new shard does not miss any
 * change (mirrors.h). It stores them on the new shard, which commits before the locks are released. It holds
 * the definitions lock, so the table's definition is the same on both shards.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "common/hashfn.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "cluster/members/members.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/atomic/shard_tables.h"
#include "definitions/log/ddl_work.h"
#include "storage/lmgr.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "base/quote.h"
#include "remote/connections/state.h"
#include "table/shape_text.h"
#include "table/table_shape.h"

/*
 * Maximum size of a statement, and approximate size of the rows per call according to the engine's
 * statistics.
 */
#define STATEMENT_BYTES (1024 * 1024)
#define CALL_BYTES (8 * 1024 * 1024)

PG_FUNCTION_INFO_V1(kluster_hold_definitions);
PG_FUNCTION_INFO_V1(kluster_copy_mirrored);

typedef struct Column
{
	char *name;
	bool number;
	bool bytes;
	bool key;
} Column;

typedef struct Copy
{
	char *table;
	List *key; /* names of the columns of its primary key */
	int count;
	Column *columns;
	StringInfoData statement;
	int start;	 /* length of the statement without rows */
	char **last; /* the values of the last row, as text for MySQL */
} Copy;

static void
require_superuser(void)
{
	if (!superuser())
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("only a superuser may copy mirrored tables")));
}

Datum
kluster_hold_definitions(PG_FUNCTION_ARGS)
{
	require_superuser();
	kluster_work_begin_with(kluster_cluster_scope());
	(void) kluster_catch_up();
	PG_RETURN_VOID();
}

static void
drop_connection(void *connection)
{
	kluster_drop(connection);
}

/*
 * Call it before the remote transaction begins. Sets short lock timeouts, because the other transaction may
 * in turn wait for rows that are locked here; the caller then retries with fewer rows. The connection is
 * closed at the end of the transaction, so that no other statement gets these settings.
 */
static void
prepare_session(uint32 shard, const char *isolation)
{
	KlusterConnection *connection = kluster_connection(shard, KLUSTER_READ);
	MemoryContextCallback *end = MemoryContextAllocZero(TopTransactionContext, sizeof(MemoryContextCallback));

	end->func = drop_connection;
	end->arg = connection;
	MemoryContextRegisterResetCallback(TopTransactionContext, end);
	kluster_execute(connection,
					psprintf("SET SESSION innodb_lock_wait_timeout = 1, information_schema_stats_expiry = 0,"
							 " transaction_isolation = '%s'",
							 isolation),
					NULL);
}

static List *
read_key(uint32 shard, const KlusterTable *table)
{
	StringInfoData sql;
	KlusterResult *result;
	char **values;
	unsigned long *lengths;
	List *key = NIL;

	initStringInfo(&sql);
	appendStringInfoString(
		&sql,
		"SELECT COLUMN_NAME FROM information_schema.STATISTICS WHERE INDEX_NAME = 'PRIMARY' AND TABLE_SCHEMA = ");
	kluster_append_literal(&sql, table->database, strlen(table->database));
	appendStringInfoString(&sql, " AND TABLE_NAME = ");
	kluster_append_literal(&sql, table->table, strlen(table->table));
	appendStringInfoString(&sql, " ORDER BY SEQ_IN_INDEX");
	result = kluster_query(kluster_connection(shard, KLUSTER_READ), sql.data);
	while (kluster_fetch(result, &values, &lengths))
		key = lappend(key, pstrdup(values[0]));
	kluster_close(result);
	return key;
}

/* Number of rows with at most CALL_BYTES. */
static int
rows_at_once(uint32 shard, const KlusterTable *table, int wanted)
{
	StringInfoData sql;
	KlusterResult *result;
	char **values;
	unsigned long *lengths;
	int rows = wanted;

	initStringInfo(&sql);
	appendStringInfo(
		&sql,
		"SELECT GREATEST(1, LEAST(%d, %d DIV GREATEST(AVG_ROW_LENGTH, 1))) FROM information_schema.TABLES"
		" WHERE TABLE_SCHEMA = ",
		wanted, CALL_BYTES);
	kluster_append_literal(&sql, table->database, strlen(table->database));
	appendStringInfoString(&sql, " AND TABLE_NAME = ");
	kluster_append_literal(&sql, table->table, strlen(table->table));
	result = kluster_query(kluster_connection(shard, KLUSTER_READ), sql.data);
	while (kluster_fetch(result, &values, &lengths))
		if (values[0] != NULL)
			rows = atoi(values[0]);
	kluster_close(result);
	return rows;
}

static char *
select_text(const Copy *copy, const char *after, int rows)
{
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, kluster_stored_columns(kluster_first_mirror(), copy->table))
		appendStringInfo(&sql, "%s%s", sql.len == 0 ? "SELECT " : ", ",
						 ((const KlusterStoredColumn *) lfirst(cell))->name);
	/* A lock in another index that has all columns would not keep writers away. */
	appendStringInfo(&sql, " FROM %s%s", copy->table, copy->key == NIL ? "" : " FORCE INDEX (PRIMARY)");
	if (after != NULL)
		appendStringInfo(&sql, " WHERE %s", after);
	foreach(cell, copy->key)
	{
		appendStringInfoString(&sql, cell == list_head(copy->key) ? " ORDER BY " : ", ");
		kluster_append_identifier(&sql, lfirst(cell));
	}
	if (copy->key != NIL)
		appendStringInfo(&sql, " LIMIT %d", rows);
	appendStringInfoString(&sql, " FOR SHARE");
	return sql.data;
}

static bool
is_key(const Copy *copy, const char *name)
{
	ListCell *cell;

	foreach(cell, copy->key)
		if (strcmp(lfirst(cell), name) == 0)
			return true;
	return false;
}

/* Reads the columns of the result, and prepares the start of the INSERT. */
static void
read_columns(Copy *copy, KlusterConnection *source)
{
	MYSQL_FIELD *fields = mysql_fetch_fields(source->rows);

	copy->count = (int) mysql_num_fields(source->rows);
	copy->columns = palloc0(sizeof(Column) * copy->count);
	copy->last = palloc0(sizeof(char *) * copy->count);
	initStringInfo(&copy->statement);
	appendStringInfo(&copy->statement, "REPLACE INTO %s (", copy->table);
	for (int i = 0; i < copy->count; i++)
	{
		Column *column = &copy->columns[i];
		enum enum_field_types type = fields[i].type;

		column->name = pstrdup(fields[i].name);
		column->key = is_key(copy, column->name);
		/* Floating point numbers are sent as text, which keeps the sign of 0. */
		column->number = IS_NUM(type) && type != MYSQL_TYPE_FLOAT && type != MYSQL_TYPE_DOUBLE;
		column->bytes =
			fields[i].charsetnr == 63 && (type == MYSQL_TYPE_STRING || type == MYSQL_TYPE_VAR_STRING ||
										  (type >= MYSQL_TYPE_TINY_BLOB && type <= MYSQL_TYPE_BLOB));
		if (i > 0)
			appendStringInfoChar(&copy->statement, ',');
		kluster_append_identifier(&copy->statement, column->name);
	}
	appendStringInfoString(&copy->statement, ") VALUES ");
	copy->start = copy->statement.len;
}

static void
append_value(StringInfo out, const Column *column, const char *value, unsigned long length)
{
	if (value == NULL)
		appendStringInfoString(out, "NULL");
	else if (column->number)
		appendBinaryStringInfo(out, value, (int) length);
	else if (column->bytes)
		kluster_append_bytes(out, value, length);
	else
		kluster_append_literal(out, value, length);
}

static void
append_row(Copy *copy, char **values, unsigned long *lengths)
{
	StringInfo out = &copy->statement;

	appendStringInfoString(out, out->len == copy->start ? "(" : ",(");
	for (int i = 0; i < copy->count; i++)
	{
		int start;

		if (i > 0)
			appendStringInfoChar(out, ',');
		start = out->len;
		append_value(out, &copy->columns[i], values[i], lengths[i]);
		if (!copy->columns[i].key)
			continue;
		if (copy->last[i] != NULL)
			pfree(copy->last[i]);
		copy->last[i] = pstrdup(out->data + start);
	}
	appendStringInfoChar(out, ')');
}

static void
store_rows(Copy *copy, uint32 shard)
{
	if (copy->statement.len == copy->start)
		return;
	kluster_execute(kluster_connection(shard, KLUSTER_WRITE), copy->statement.data, NULL);
	copy->statement.len = copy->start;
	copy->statement.data[copy->start] = '\0';
}

static const char *
last_value(const Copy *copy, const char *name)
{
	for (int i = 0; i < copy->count; i++)
		if (strcmp(copy->columns[i].name, name) == 0)
			return copy->last[i];
	elog(ERROR, "column %s of a primary key was not read", name);
}

/* A comment that begins each position. After DDL between two calls, the same names can mean other columns or another order. */
static char *
key_mark(Oid relid, const List *key)
{
	const Bitmapset *columns = kluster_key_columns(relid);
	const char *text = "";
	const ListCell *cell;

	foreach(cell, key)
		text = psprintf("%s%s,", text, kluster_identifier(lfirst(cell)));
	for (int column = -1; (column = bms_next_member(columns, column)) >= 0;)
		text =
			psprintf("%s%s %d %u,", text, kluster_identifier(kluster_column_name(relid, (AttrNumber) column)),
					 column, get_atttype(relid, (AttrNumber) column));
	return psprintf("/* " UINT64_FORMAT " */ ",
					hash_bytes_extended((const unsigned char *) text, (int) strlen(text), 0));
}

/* The condition for the rows after the last copied one, in a form for which MySQL uses the key. */
static char *
position(const Copy *copy)
{
	StringInfoData out;

	initStringInfo(&out);
	for (int i = 0; i < list_length(copy->key); i++)
	{
		appendStringInfoString(&out, i == 0 ? "(" : " OR (");
		for (int k = 0; k <= i; k++)
		{
			const char *name = list_nth(copy->key, k);

			if (k > 0)
				appendStringInfoString(&out, " AND ");
			kluster_append_identifier(&out, name);
			appendStringInfo(&out, " %s %s", k == i ? ">" : "=", last_value(copy, name));
		}
		appendStringInfoChar(&out, ')');
	}
	return out.data;
}

/*
 * Without a primary key, rows cannot be identified, so all of them are copied again in one transaction.
 * MySQL's REPEATABLE READ also locks the gaps, so no row can be added meanwhile.
 */
static void
begin_anew(const Copy *copy, KlusterConnection *source, uint32 to)
{
	kluster_execute(source, psprintf("SELECT COUNT(*) FROM %s FOR SHARE", copy->table), NULL);
	kluster_execute(kluster_connection(to, KLUSTER_WRITE), psprintf("DELETE FROM %s", copy->table), NULL);
}

/* Copies the rows after this position; returns their number. */
static int
copy_rows(Copy *copy, uint32 from, uint32 to, const char *select)
{
	KlusterConnection *source = kluster_connection(from, KLUSTER_WRITE);
	KlusterResult *result;
	char **values;
	unsigned long *lengths;
	int rows = 0;

	/*
	 * This shard was only locked, not written. So the other shard can commit in one phase, before the locks
	 * are released.
	 */
	source->written = false;
	if (copy->key == NIL)
		begin_anew(copy, source, to);
	result = kluster_query(source, select);
	read_columns(copy, source);
	while (kluster_fetch(result, &values, &lengths))
	{
		append_row(copy, values, lengths);
		rows++;
		if (copy->statement.len >= STATEMENT_BYTES)
			store_rows(copy, to);
	}
	kluster_close(result);
	store_rows(copy, to);
	/* Fails if the locks were lost with the connection, so that a writer may have come between. */
	kluster_execute(source, "DO 0", NULL);
	return rows;
}

/* Returns the position for the next call; NULL when all rows are copied. */
Datum
kluster_copy_mirrored(PG_FUNCTION_ARGS)
{
	Oid relation;
	uint32 to;
	uint32 from;
	int rows;
	KlusterTable *table;
	Copy copy = {NULL};
	const char *mark;
	char *after = PG_ARGISNULL(2) ? NULL : text_to_cstring(PG_GETARG_TEXT_PP(2));

	require_superuser();
	if (PG_ARGISNULL(0) || PG_ARGISNULL(1) || PG_ARGISNULL(3))
		PG_RETURN_NULL();
	relation = PG_GETARG_OID(0);
	to = (uint32) PG_GETARG_INT64(1);
	/* Only for compute nodes of earlier versions, whose DDL does not wait for the lock on the table. */
	if (!kluster_has_members() || kluster_store_has_earlier_nodes())
		kluster_work_begin();
	LockRelationOid(relation, RowExclusiveLock);
	/* The table was dropped in the meantime. */
	if (get_rel_relkind(relation) != RELKIND_FOREIGN_TABLE)
		PG_RETURN_NULL();
	table = kluster_table(relation);
	from = kluster_first_mirror();
	copy.table = kluster_table_text(table->database, table->table);
	copy.key = read_key(from, table);
	mark = key_mark(relation, copy.key);
	if (after != NULL)
		after = strncmp(after, mark, strlen(mark)) == 0 ? after + strlen(mark) : NULL;
	prepare_session(from, copy.key == NIL ? "REPEATABLE-READ" : "READ-COMMITTED");
	prepare_session(to, "READ-COMMITTED");
	rows = rows_at_once(from, table, PG_GETARG_INT32(3));
	if (copy_rows(&copy, from, to, select_text(&copy, after, rows)) < rows || copy.key == NIL)
		PG_RETURN_NULL();
	PG_RETURN_TEXT_P(cstring_to_text(psprintf("%s%s", mark, position(&copy))));
}
