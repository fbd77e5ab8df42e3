/*
 * rewrite_copy.c: the copy of a table on its shards.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "base/assertion.h"
#include "base/quote.h"
#include "definitions/log/ddl_work.h"
#include "definitions/rewrite/rewrite_copy.h"
#include "definitions/rewrite/rewrite_row.h"
#include "definitions/rewrite/rewrite_spread.h"
#include "definitions/tables/ddl_shards.h"
#include "index/virtual_key.h"
#include "remote/connection.h"
#include "remote/statements/progress.h"
#include "remote/statements/result.h"
#include "remote/statements/succession.h"
#include "table/layout/key_size.h"
#include "table/keys/overflow.h"
#include "table/layout/pack.h"
#include "table/shape_foreign_key.h"
#include "table/shape_text.h"

/* A statement is sent when it has this size. */
#define STATEMENT_BYTES (1024 * 1024)

#define FORMER_KEY "kluster_former"

/* They follow the fields of the table, and the columns of the copy. */
#define STAMPS "," KLUSTER_BIRTH "," KLUSTER_ROW_VERSION

/* Their defaults, for a source of a spread that has none. */
#define NO_STAMPS ",0,2"

static void *
extended(const void *items, int count, int more, Size size)
{
	return memcpy(palloc0(size * (count + more)), items, size * count);
}

static KlusterKeyShape *
add_key(KlusterTableShape *shape, char *name, int count)
{
	KlusterKeyShape *key = &shape->keys[shape->key_count++];

	key->name = name;
	key->column_count = count;
	key->columns = palloc(sizeof(AttrNumber) * count);
	key->expressions = palloc0(sizeof(char *) * count);
	key->descending = palloc0(sizeof(bool) * count);
	return key;
}

/* At the end of the row, where InnoDB drops columns without a copy. */
static void
add_former_key(KlusterTableShape *shape, const KlusterRewrite *rewrite)
{
	int first = kluster_has_origins(rewrite) ? 1 : 0;
	KlusterKeyShape *key = add_key(shape, FORMER_KEY, first + list_length(rewrite->key));

	for (int i = 0; i < key->column_count; i++)
	{
		KlusterColumnShape *column = &shape->columns[shape->column_count++];

		column->number = (AttrNumber) (rewrite->new_row->natts + 1 + i);
		column->name = i < first ? KLUSTER_ORIGIN : kluster_key_in_copy(rewrite, i - first);
		column->type =
			i < first ? "smallint" : ((const KlusterField *) list_nth(rewrite->key, i - first))->type;
		key->columns[i] = column->number;
	}
	/* A key that fills a whole index leaves no room for the origin. */
	key->unique = first == 0;
	if (!key->unique)
		kluster_fit_key(shape, key, true);
}

static char *
lasting_name(int key)
{
	return psprintf("kluster_deferrable_%d", key);
}

/* Rows that are only spread satisfy their keys already. */
static bool
is_doubled(const KlusterRewrite *rewrite, int key)
{
	return rewrite->after->keys[key].deferrable && !rewrite->is_new;
}

/*
 * The copy has no foreign keys until it takes the place of the table, but their indexes. A deferrable key is there twice: as the
 * unique key that checks the rows, and as the ordinary index that stays.
 */
static KlusterTableShape *
shape_of_copy(const KlusterRewrite *rewrite)
{
	const KlusterTableShape *after = rewrite->after;
	KlusterTableShape *shape = extended(after, 1, 0, sizeof(KlusterTableShape));

	shape->table = rewrite->copy.table;
	shape->columns = extended(after->columns, after->column_count, list_length(rewrite->key) + 1,
							  sizeof(KlusterColumnShape));
	shape->keys = extended(after->keys, after->key_count, after->key_count + after->foreign_key_count + 1,
						   sizeof(KlusterKeyShape));
	shape->foreign_key_count = 0;
	for (int i = 0; i < after->key_count; i++)
	{
		if (!is_doubled(rewrite, i))
			continue;
		shape->keys[shape->key_count] = after->keys[i];
		shape->keys[shape->key_count++].name = lasting_name(i);
		shape->keys[i].deferrable = false;
	}
	for (int i = 0; i < after->foreign_key_count; i++)
	{
		const KlusterForeignKeyShape *link = &after->foreign_keys[i];
		KlusterKeyShape *key;

		if (!kluster_needs_index(after, link))
			continue;
		key = add_key(shape, link->name, link->column_count);
		key->columns = link->columns;
		/* The whole columns, but with duplicates. */
		key->unique = key->deferrable = true;
	}
	if (!rewrite->keeps_key)
		add_former_key(shape, rewrite);
	return shape;
}

void
kluster_create_copy(KlusterRewrite *rewrite)
{
	ListCell *cell;

	if (rewrite->is_new)
		kluster_make_room_for_copy(rewrite);
	rewrite->copy = kluster_passing_table("kluster_copy");
	kluster_name_foreign_keys(NULL, rewrite->after, 0, kluster_work_mark);
	foreach(cell, rewrite->shards)
	{
		KlusterWork create = {.shard = (uint32) lfirst_int(cell),
							  .sql = kluster_unless_exists(rewrite->after->database, rewrite->copy.table,
														   kluster_create_table_text(shape_of_copy(rewrite),
																					 rewrite->copy.mark)),
							  .undo =
								  psprintf(KLUSTER_DROP_TABLE " %s",
										   kluster_table_text(rewrite->after->database, rewrite->copy.table)),
							  .database = rewrite->after->database,
							  .table = rewrite->copy.table,
							  .mark = rewrite->copy.mark};

		if (rewrite->is_new)
			create.sql = psprintf("%s%s", kluster_ensure_database(create.shard, create.database), create.sql);
		kluster_work_do(&create);
	}
	kluster_progress_beat();
}

static void
execute_on_shards(const KlusterRewrite *rewrite, const char *sql)
{
	ListCell *cell;

	foreach(cell, rewrite->shards)
		kluster_execute(kluster_seated_connection((uint32) lfirst_int(cell)), sql, NULL);
}

void
kluster_delete_from_copy(const KlusterRewrite *rewrite, const KlusterRows *rows)
{
	if (rewrite->spread != NULL)
		kluster_delete_from_copies(rewrite, rows);
	else
		execute_on_shards(rewrite, psprintf("DELETE FROM %s WHERE %s", kluster_aliased(rewrite, true),
											kluster_rows_condition(rewrite, rows, true)));
}

char *
kluster_fields_text(const KlusterRewrite *rewrite)
{
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, rewrite->fields)
	{
		const KlusterField *field = lfirst(cell);

		appendStringInfoString(&sql, sql.len == 0 ? "" : ", ");
		if (field->is_whole)
			kluster_append_whole(&sql, rewrite, field->number, false);
		else
			kluster_append_identifier(&sql, field->name);
	}
	return sql.data;
}

KlusterResult *
kluster_read_rows(const KlusterRewrite *rewrite, const KlusterRows *rows)
{
	KlusterConnection *connection = kluster_ddl_connection((uint32) linitial_int(rewrite->shards));
	const char *stamps = rewrite->before->stamps != KLUSTER_NO_STAMPS ? STAMPS
						 : rewrite->spread != NULL					  ? NO_STAMPS
																	  : "";
	KlusterResult *result =
		kluster_query(connection,
					  psprintf("SELECT %s%s FROM %s FORCE INDEX (PRIMARY) WHERE %s",
							   kluster_fields_text(rewrite), stamps, kluster_aliased(rewrite, false),
							   kluster_rows_condition(rewrite, rows, false)));

	/* The shard must not wait for slow expressions. */
	kluster_keep_rows(connection);
	return result;
}

/*
 * If the table has the same unique keys, a row of the copy that is in the way has changed since it was copied. It can be replaced,
 * because it will be copied again.
 */
void
kluster_begin_copy_insert(StringInfo sql, const KlusterRewrite *rewrite)
{
	char separator = '(';
	ListCell *cell;

	KLUSTER_ASSERT(list_length(rewrite->targets) == rewrite->after->column_count);
	initStringInfo(sql);
	appendStringInfo(sql, "%s INTO %s ", rewrite->keeps_unique ? "REPLACE" : "INSERT",
					 kluster_table_text(rewrite->after->database, rewrite->copy.table));
	if (kluster_has_origins(rewrite))
	{
		appendStringInfoString(sql, "(" KLUSTER_ORIGIN);
		separator = ',';
	}
	for (int i = 0; kluster_has_former_key(rewrite) && i < list_length(rewrite->key); i++)
	{
		appendStringInfoChar(sql, separator);
		kluster_append_identifier(sql, kluster_key_in_copy(rewrite, i));
		separator = ',';
	}
	foreach(cell, rewrite->targets)
	{
		const KlusterColumnShape *column = ((const KlusterTarget *) lfirst(cell))->column;

		if (kluster_is_packed(column))
			continue;
		appendStringInfoChar(sql, separator);
		kluster_append_identifier(sql, column->name);
		if (column->longest > 0)
			appendStringInfo(sql, ",`%s`", kluster_overflow_part(column->number));
		separator = ',';
	}
	if (kluster_has_pack(rewrite->after))
		appendStringInfo(sql, "%c`" KLUSTER_PACK "`", separator);
	foreach(cell, kluster_without_virtual(rewrite->after->index_columns))
		appendStringInfo(sql, ",`%s`", ((const KlusterIndexColumn *) lfirst(cell))->name);
	if (kluster_copies_stamps(rewrite))
		appendStringInfoString(sql, STAMPS);
	appendStringInfoString(sql, ") VALUES ");
}

/* `start`: the length of the statement without rows. */
static void
send_rows(const KlusterRewrite *rewrite, StringInfo sql, int start, KlusterWritten *written)
{
	if (sql->len == start)
		return;
	written->bytes += sql->len - start;
	written->is_writing = true;
	execute_on_shards(rewrite, sql->data);
	written->is_writing = false;
	sql->len = start;
	sql->data[start] = '\0';
}

static void
insert_rows(const KlusterRewrite *rewrite, const KlusterRows *rows, KlusterWritten *written)
{
	KlusterResult *result = kluster_read_rows(rewrite, rows);
	KlusterComputation *computation = kluster_begin_computation(rewrite);
	StringInfoData sql;
	int start;
	char **values;
	unsigned long *lengths;

	kluster_begin_copy_insert(&sql, rewrite);
	start = sql.len;
	while (kluster_fetch(result, &values, &lengths))
	{
		CHECK_FOR_INTERRUPTS();
		if (sql.len > start)
			appendStringInfoChar(&sql, ',');
		kluster_compute_row(computation, values, lengths);
		kluster_append_new_row(&sql, computation, computation, 0, values, lengths);
		written->rows++;
		if (sql.len >= STATEMENT_BYTES)
			send_rows(rewrite, &sql, start, written);
	}
	kluster_close(result);
	send_rows(rewrite, &sql, start, written);
	kluster_end_computation(computation);
	pfree(sql.data);
}

void
kluster_insert_into_copy(const KlusterRewrite *rewrite, const KlusterRows *rows, KlusterWritten *written)
{
	if (rewrite->spread != NULL)
		kluster_insert_into_copies(rewrite, rows, written);
	else
		insert_rows(rewrite, rows, written);
}

/* MySQL names a violated key together with its table. */
Oid
kluster_refusing_table(const KlusterRewrite *rewrite, const char *message)
{
	ListCell *cell;

	foreach(cell, rewrite->spread == NULL ? NIL : rewrite->spread->copies)
	{
		const KlusterRewrite *copy = lfirst(cell);

		if (strstr(message, psprintf("'%s.", copy->copy.table)) != NULL)
			return copy->after->relid;
	}
	return rewrite->after->relid;
}

void
kluster_analyze_copy(const KlusterRewrite *rewrite)
{
	ListCell *cell;

	foreach(cell, rewrite->shards)
		(void) kluster_has_row(kluster_ddl_connection((uint32) lfirst_int(cell)),
							   psprintf("ANALYZE LOCAL TABLE %s",
										kluster_table_text(rewrite->after->database, rewrite->copy.table)));
}

static void
alter_copy(const KlusterRewrite *rewrite, uint32 shard, const StringInfoData *clauses)
{
	KlusterWork alter = {.shard = shard};

	if (clauses->len == 0)
		return;
	alter.sql =
		psprintf("ALTER TABLE %s%s", kluster_table_text(rewrite->after->database, rewrite->copy.table),
				 clauses->data + 1);
	kluster_work_do(&alter);
}

/* In two statements, because MySQL would rebuild the table for one that drops both indexes and columns. */
void
kluster_finish_copy(const KlusterRewrite *rewrite, uint32 shard)
{
	StringInfoData keys;
	StringInfoData columns;

	initStringInfo(&keys);
	initStringInfo(&columns);
	for (int i = 0; i < rewrite->after->key_count; i++)
	{
		if (!is_doubled(rewrite, i))
			continue;
		appendStringInfoString(&keys, ", DROP INDEX ");
		kluster_append_identifier(&keys, rewrite->after->keys[i].name);
		appendStringInfo(&keys, ", RENAME INDEX %s TO ", lasting_name(i));
		kluster_append_identifier(&keys, rewrite->after->keys[i].name);
	}
	if (!rewrite->keeps_key)
		appendStringInfoString(&keys, ", DROP INDEX " FORMER_KEY);
	if (kluster_has_origins(rewrite))
		appendStringInfoString(&columns, ", DROP COLUMN " KLUSTER_ORIGIN);
	for (int i = 0; !rewrite->keeps_key && i < list_length(rewrite->key); i++)
		appendStringInfo(&columns, ", DROP COLUMN %s", kluster_key_in_copy(rewrite, i));
	if (!rewrite->keeps_key && rewrite->after->column_count == 0)
		appendStringInfoString(&columns, ", ADD COLUMN " KLUSTER_NO_COLUMN " TINYINT NULL");
	alter_copy(rewrite, shard, &keys);
	alter_copy(rewrite, shard, &columns);
}
