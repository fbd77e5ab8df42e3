/*
 * index_rows.c: computes the index columns of rows that exist already.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "base/elevation.h"
#include "base/quote.h"
#include "base/relation_facts.h"
#include "constraints/violation.h"
#include "definitions/indexes/index_rows.h"
#include "definitions/rewrite/rewrite_attempt.h"
#include "definitions/rewrite/rewrite_copy.h"
#include "definitions/rewrite/rewrite_pace.h"
#include "definitions/rewrite/rewrite_row.h"
#include "definitions/tables/table_size.h"
#include "index/index_writer.h"
#include "index/virtual_key.h"
#include "remote/connection.h"
#include "remote/statements/progress.h"
#include "remote/statements/result.h"
#include "remote/statements/succession.h"

/* A statement is sent when it has this size. */
#define STATEMENT_BYTES (1024 * 1024)

/* MySQL tries the branches of a CASE one after the other, so rows are looked up in two levels. */
#define ROWS_IN_GROUP 32

/* An overflow as an assertion: a row that no branch takes must not silently lose its entry. */
#define END_OF_CASE " ELSE EXP(1000) END"

KlusterIndexRows *
kluster_begin_index_rows(KlusterTableShape *shape, const List *columns)
{
	KlusterIndexRows *rows = palloc0(sizeof(KlusterIndexRows));
	Bitmapset *sources = NULL;
	const ListCell *cell;

	foreach(cell, columns)
		sources = bms_add_members(sources, ((const KlusterIndexColumn *) lfirst(cell))->definition->sources);
	rows->table = kluster_plan_reading(shape, sources);
	rows->columns = columns;
	return rows;
}

static char *
select_text(const KlusterIndexRows *rows, const char *index, const char *rest)
{
	StringInfoData sql;
	const ListCell *cell;

	initStringInfo(&sql);
	appendStringInfo(&sql, "SELECT %s", kluster_fields_text(rows->table));
	foreach(cell, rows->columns)
	{
		appendStringInfoString(&sql, ", ");
		kluster_append_identifier(&sql, ((const KlusterIndexColumn *) lfirst(cell))->name);
	}
	appendStringInfo(&sql, " FROM %s FORCE INDEX (", kluster_aliased(rows->table, false));
	kluster_append_identifier(&sql, index);
	appendStringInfo(&sql, ") WHERE %s", rest);
	return sql.data;
}

bool
kluster_begins_outside(const KlusterIndexColumn *column)
{
	return column->definition->predicate != NIL &&
		   (column->kind == KLUSTER_SORT_KEY || column->kind == KLUSTER_SPAN);
}

/* Other entries are stored even if they seem right, because the shards of a mirrored table may differ after a lost connection. */
static bool
is_first_entry(const KlusterIndexColumn *column, const char *entry, const char *stored, Size length)
{
	if (column->kind == KLUSTER_DIGEST)
		return stored == NULL && strcmp(entry, "NULL") == 0;
	return stored != NULL && length == 0 && strcmp(entry, "X''") == 0;
}

/* `values` and `lengths`: those of the index columns. The garbage of the expressions stays in the memory of `estate`. */
static void
compute_row(KlusterIndexRow *row, const KlusterIndexRows *rows, const List *writers, TupleTableSlot *slot,
			EState *estate, char **values, unsigned long *lengths)
{
	int count = list_length(writers);

	row->entries = palloc(sizeof(char *) * count);
	row->differs = palloc(sizeof(bool) * count);
	row->is_missing = palloc(sizeof(bool) * count);
	for (int i = 0; i < count; i++)
	{
		MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(estate));
		StringInfoData entry;

		initStringInfo(&entry);
		kluster_append_index_entry(&entry, list_nth(writers, i), slot);
		row->differs[i] =
			rows->compares ? !kluster_has_right_entry(list_nth(writers, i), slot, values[i], lengths[i])
						   : !is_first_entry(list_nth(rows->columns, i), entry.data, values[i], lengths[i]);
		row->is_missing[i] = row->differs[i] && values[i] == NULL;
		MemoryContextSwitchTo(caller);
		row->entries[i] = pstrdup(entry.data);
	}
}

static List *
compute_rows(const KlusterIndexRows *rows, KlusterResult *result)
{
	EState *estate = CreateExecutorState();
	TupleTableSlot *slot = MakeSingleTupleTableSlot(rows->table->old_row, &TTSOpsVirtual);
	int fields = list_length(rows->table->fields);
	List *writers = NIL;
	List *computed = NIL;
	const ListCell *cell;
	char **values;
	unsigned long *lengths;

	foreach(cell, rows->columns)
		writers = lappend(writers, kluster_begin_index_writer(lfirst(cell), estate));
	while (kluster_fetch(result, &values, &lengths))
	{
		KlusterIndexRow *row = palloc(sizeof(KlusterIndexRow));
		MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(estate));
		List *key = kluster_stored_key(rows->table, values, lengths);

		CHECK_FOR_INTERRUPTS();
		kluster_read_old_row(rows->table, slot, values, lengths);
		MemoryContextSwitchTo(caller);
		row->key = NIL;
		foreach(cell, key)
			row->key = lappend(row->key, pstrdup(lfirst(cell)));
		compute_row(row, rows, writers, slot, estate, values + fields, lengths + fields);
		computed = lappend(computed, row);
		ResetPerTupleExprContext(estate);
	}
	ExecDropSingleTupleTableSlot(slot);
	/* The memory stays, because the error about a duplicate needs its values (recent_digests.h). */
	while (estate->es_exprcontexts != NIL)
		FreeExprContext(linitial(estate->es_exprcontexts), true);
	return computed;
}

List *
kluster_read_index_rows(const KlusterIndexRows *rows, const char *index, const char *rest)
{
	uint32 shard = (uint32) linitial_int(rows->table->shards);
	KlusterConnection *connection =
		rows->sees_own_rows ? kluster_connection(shard, KLUSTER_READ) : kluster_ddl_connection(shard);
	KlusterResult *result = kluster_query(connection, select_text(rows, index, rest));
	KlusterElevation owner;
	List *computed;

	/* The shard must not wait for slow expressions. */
	kluster_keep_rows(connection);
	owner = kluster_act_as(kluster_owner_of(rows->table->before->relid));
	computed = compute_rows(rows, result);
	kluster_end_elevation(&owner);
	kluster_close(result);
	return computed;
}

List *
kluster_next_index_rows(const KlusterIndexRows *rows, const char *index, const char *condition,
						const List *after)
{
	KlusterRows rest = {.after = after};

	return kluster_read_index_rows(rows, index,
								   psprintf("%s AND %s ORDER BY %s LIMIT %d", condition,
											kluster_rows_condition(rows->table, &rest, false),
											kluster_key_list(rows->table, false), KLUSTER_INDEX_BATCH_ROWS));
}

/* `keys`: kluster_key_row() of each row. */
static void
append_choice(StringInfo sql, const KlusterIndexRows *rows, int position, const List *computed,
			  const List *keys)
{
	const char *name = ((const KlusterIndexColumn *) list_nth(rows->columns, position))->name;
	char *key = kluster_key_list(rows->table, false);

	appendStringInfo(sql, "t.`%s` = CASE", name);
	for (int first = 0; first < list_length(keys); first += ROWS_IN_GROUP)
	{
		int end = Min(first + ROWS_IN_GROUP, list_length(keys));

		appendStringInfo(sql, " WHEN (%s) <= %s THEN CASE", key, (char *) list_nth(keys, end - 1));
		for (int i = first; i < end; i++)
			appendStringInfo(sql, " WHEN (%s) = %s THEN %s", key, (char *) list_nth(keys, i),
							 ((const KlusterIndexRow *) list_nth(computed, i))->entries[position]);
		appendStringInfoString(sql, END_OF_CASE);
	}
	appendStringInfoString(sql, END_OF_CASE);
}

/* A join with a list of values would read each row twice, and compute the multi-valued indexes of the table each time. */
static void
send_rows(const KlusterIndexRows *rows, const List *computed)
{
	const char *separator = " SET ";
	StringInfoData sql;
	List *keys = NIL;
	const ListCell *cell;

	foreach(cell, computed)
		keys = lappend(keys, kluster_key_row(((const KlusterIndexRow *) lfirst(cell))->key));
	initStringInfo(&sql);
	appendStringInfo(&sql, "UPDATE %s FORCE INDEX (PRIMARY)", kluster_aliased(rows->table, false));
	foreach(cell, rows->columns)
	{
		if (kluster_is_virtual_key(lfirst(cell)))
			continue;
		appendStringInfoString(&sql, separator);
		append_choice(&sql, rows, foreach_current_index(cell), computed, keys);
		separator = ", ";
	}
	appendStringInfo(&sql, " WHERE %s",
					 kluster_rows_condition(rows->table, &(KlusterRows){.keys = keys}, false));
	if (rows->lanes != NULL)
		kluster_send_in_lane(rows->lanes, sql.data);
	else
		foreach(cell, rows->table->shards)
			kluster_execute(kluster_seated_connection((uint32) lfirst_int(cell)), sql.data, NULL);
	pfree(sql.data);
}

void
kluster_store_index_rows(const KlusterIndexRows *rows, const List *computed)
{
	List *piece = NIL;
	Size bytes = 0;
	const ListCell *cell;
	const ListCell *part;

	foreach(cell, kluster_without_virtual(rows->columns) == NIL ? NIL : computed)
	{
		KlusterIndexRow *row = lfirst(cell);

		if (memchr(row->differs, true, list_length(rows->columns)) == NULL)
			continue;
		piece = lappend(piece, row);
		for (int i = 0; i < list_length(rows->columns); i++)
			bytes += strlen(row->entries[i]);
		foreach(part, row->key)
			bytes += strlen(lfirst(part)) * (list_length(rows->columns) + 1);
		if (bytes < STATEMENT_BYTES)
			continue;
		send_rows(rows, piece);
		piece = NIL;
		bytes = 0;
	}
	if (piece != NIL)
		send_rows(rows, piece);
}

typedef struct Batch
{
	const KlusterIndexRows *rows;
	const List *after;
	List *computed;
} Batch;

static void
fill_batch(void *argument)
{
	Batch *batch = argument;

	batch->computed = kluster_next_index_rows(batch->rows, "PRIMARY", "TRUE", batch->after);
	kluster_store_index_rows(batch->rows, batch->computed);
}

/* The error about a duplicate needs the values of its batch, and two statements could wait for each other in a unique index. */
static bool
can_use_lanes(const KlusterIndexRows *rows)
{
	const ListCell *cell;

	foreach(cell, rows->columns)
		if (((const KlusterIndexColumn *) lfirst(cell))->kind == KLUSTER_DIGEST)
			return false;
	return list_length(rows->table->shards) == 1;
}

static void
fill_batches(KlusterTableShape *shape, KlusterIndexRows *rows, KlusterLanes *lanes)
{
	Batch batch = {.rows = rows};
	KlusterPace *pace = kluster_begin_pace();
	MemoryContext caller = CurrentMemoryContext;
	MemoryContext former = NULL;

	kluster_progress_begin(shape->relid, "computing an index");
	kluster_progress_report(NULL, 0, kluster_estimated_rows(shape));
	do
	{
		/* The last key of a batch is needed until the next one is done. */
		MemoryContext own = AllocSetContextCreate(caller, "kluster index rows", ALLOCSET_DEFAULT_SIZES);
		ErrorData *error;

		MemoryContextSwitchTo(own);
		error = kluster_try_through_failover(fill_batch, &batch);
		if (error != NULL && error->sqlerrcode == ERRCODE_UNIQUE_VIOLATION)
			kluster_raise_unfit_rows(shape->relid, error->sqlerrcode, error->message);
		if (error != NULL)
			ReThrowError(error);
		kluster_progress_add(list_length(batch.computed));
		kluster_keep_pace(pace, batch.rows->table->shards);
		batch.after = batch.computed == NIL ? NIL : ((const KlusterIndexRow *) llast(batch.computed))->key;
		if (former != NULL)
			MemoryContextDelete(former);
		former = own;
		/* Only now, because a single batch is not worth a connection. */
		rows->lanes = can_use_lanes(rows) ? lanes : NULL;
	} while (list_length(batch.computed) == KLUSTER_INDEX_BATCH_ROWS);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(former);
}

void
kluster_fill_index_columns(KlusterTableShape *shape, const List *columns)
{
	KlusterIndexRows *rows = kluster_begin_index_rows(shape, columns);
	KlusterLanes *lanes = kluster_begin_lanes((uint32) linitial_int(rows->table->shards));

	PG_TRY();
	{
		fill_batches(shape, rows, lanes);
		kluster_await_lanes(lanes);
	}
	PG_FINALLY();
	{
		kluster_close_lanes(lanes);
	}
	PG_END_TRY();
}
