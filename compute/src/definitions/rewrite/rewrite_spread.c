/*
 * rewrite_spread.c: rewrites whose rows go to other tables (see rewrite_spread.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "base/quote.h"
#include "definitions/log/ddl_work.h"
#include "definitions/rewrite/rewrite_row.h"
#include "definitions/rewrite/rewrite_spread.h"
#include "definitions/tables/ddl_autocommit.h"
#include "read/expressions/term.h"
#include "remote/connection.h"
#include "remote/connections/state.h"
#include "remote/statements/metadata.h"
#include "remote/statements/result.h"
#include "remote/transactions/commit_wait.h"
#include "table/shape_text.h"

/* The statements for all copies are sent when they have this size together. */
#define BATCH_BYTES (1024 * 1024)

/* The INSERT statements that are being written, one for each copy. */
typedef struct Batch
{
	const KlusterRewrite *rewrite;
	const List *copies;
	KlusterComputation **computations; /* NULL: the copy has had no row yet */
	StringInfo *statements;			   /* NULL: it has none in this batch */
	MemoryContext context;			   /* of the statements */
	uint64 bytes;
} Batch;

/* A row of the table or of a copy, for the comparison. */
typedef struct Sample
{
	char *key;
	char *sums;
	int weight; /* those of equal rows add up to 0 */
} Sample;

List *
kluster_written_shards(const KlusterRewrite *rewrite)
{
	List *shards = NIL;
	const ListCell *cell;

	if (rewrite->spread == NULL)
		return rewrite->shards;
	foreach(cell, rewrite->spread->copies)
		shards = list_concat_unique_int(shards, ((const KlusterRewrite *) lfirst(cell))->shards);
	return shards;
}

static bool
has_name_of_source(const KlusterRewrite *copy, uint32 shard)
{
	const ListCell *cell;

	foreach(cell, copy->spread->sources)
	{
		const KlusterRewrite *source = lfirst(cell);

		if (strcmp(source->before->table, copy->after->table) == 0 &&
			strcmp(source->before->database, copy->after->database) == 0 &&
			list_member_int(source->shards, (int) shard))
			return true;
	}
	return false;
}

/* The switch would find this out too, but after all rows are copied. */
static void
require_free_name(const KlusterRewrite *copy, uint32 shard)
{
	const KlusterTableShape *after = copy->after;

	if (has_name_of_source(copy, shard) || kluster_work_drops(shard, after->database, after->table))
		return;
	if (kluster_has_row(
			kluster_ddl_connection(shard),
			psprintf("SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s",
					 kluster_literal(after->database), kluster_literal(after->table))))
		ereport(ERROR, (errcode(ERRCODE_DUPLICATE_TABLE),
						errmsg("cannot distribute table \"%s\": shard %u has a table %s already", copy->label,
							   shard, kluster_table_text(after->database, after->table)),
						errdetail("Another transaction is creating it, or it was created in MySQL."),
						errhint("Try again later, or rename that table.")));
}

void
kluster_make_room_for_copy(const KlusterRewrite *copy)
{
	const ListCell *shard;

	foreach(shard, copy->shards)
	{
		require_free_name(copy, (uint32) lfirst_int(shard));
		kluster_free_for_ddl((uint32) lfirst_int(shard), NULL, copy->after);
	}
}

/* The condition for those rows of a copy that have come from this source. */
static char *
condition_in_copy(const KlusterRewrite *source, const KlusterRewrite *copy, const KlusterRows *rows)
{
	char *keys = kluster_rows_condition(copy, rows, true);
	char *condition;

	if (!kluster_has_origins(source))
		return keys;
	condition = psprintf("c." KLUSTER_ORIGIN " = %d AND %s", source->origin, keys);
	pfree(keys);
	return condition;
}

/*
 * In one transaction, which saves a flush for each partition. Its COMMIT is sent alone, so that statements which have lost their
 * connection cannot take effect after their repetition.
 */
static void
execute_together(uint32 shard, const char *statements)
{
	KlusterConnection *connection = kluster_ddl_connection(shard);

	PG_TRY();
	{
		kluster_execute(connection, statements, NULL);
		kluster_execute(connection, "COMMIT", NULL);
	}
	PG_CATCH();
	{
		/* Later statements would be a part of the open transaction. */
		kluster_drop(connection);
		PG_RE_THROW();
	}
	PG_END_TRY();
}

/* `statements`: one for each copy, or NULL. */
static void
execute_for_copies(const KlusterRewrite *rewrite, StringInfo *statements)
{
	const ListCell *shard;
	const ListCell *cell;

	foreach(shard, kluster_written_shards(rewrite))
	{
		StringInfoData sql;
		bool is_needed = false;

		initStringInfo(&sql);
		appendStringInfoString(&sql, "START TRANSACTION");
		foreach(cell, rewrite->spread->copies)
		{
			StringInfo statement = statements[foreach_current_index(cell)];

			if (statement == NULL ||
				!list_member_int(((const KlusterRewrite *) lfirst(cell))->shards, lfirst_int(shard)))
				continue;
			appendStringInfoString(&sql, "; ");
			appendBinaryStringInfo(&sql, statement->data, statement->len);
			is_needed = true;
		}
		if (is_needed)
			execute_together((uint32) lfirst_int(shard), sql.data);
		pfree(sql.data);
	}
}

void
kluster_delete_from_copies(const KlusterRewrite *rewrite, const KlusterRows *rows)
{
	StringInfo *statements = palloc0(sizeof(StringInfo) * list_length(rewrite->spread->copies));
	uint64 bytes = 0;
	const ListCell *cell;

	foreach(cell, rewrite->spread->copies)
	{
		int at = foreach_current_index(cell);
		char *condition = condition_in_copy(rewrite, lfirst(cell), rows);

		statements[at] = makeStringInfo();
		appendStringInfo(statements[at], "DELETE FROM %s WHERE %s", kluster_aliased(lfirst(cell), true),
						 condition);
		pfree(condition);
		bytes += statements[at]->len;
		/* Each of them repeats the list of keys, which can be long. */
		if (bytes < BATCH_BYTES && cell != list_last_cell(rewrite->spread->copies))
			continue;
		execute_for_copies(rewrite, statements);
		for (; at >= 0 && statements[at] != NULL; at--)
		{
			pfree(statements[at]->data);
			statements[at] = NULL;
		}
		bytes = 0;
	}
}

static void
add_row(Batch *batch, char **values, unsigned long *lengths)
{
	const KlusterRewrite *copy;
	MemoryContext caller;
	int at;
	int start;

	kluster_compute_row(batch->computations[0], values, lengths);
	at = kluster_copy_for_row(batch->computations[0]);
	copy = list_nth(batch->copies, at);
	caller = MemoryContextSwitchTo(batch->context);
	if (batch->statements[at] == NULL)
		kluster_begin_copy_insert(batch->statements[at] = palloc(sizeof(StringInfoData)), copy);
	else
		appendStringInfoChar(batch->statements[at], ',');
	MemoryContextSwitchTo(caller);
	if (batch->computations[at] == NULL)
		batch->computations[at] = kluster_begin_computation(copy);
	start = batch->statements[at]->len;
	kluster_append_new_row(batch->statements[at], batch->computations[at], batch->computations[0],
						   batch->rewrite->origin, values, lengths);
	batch->bytes += batch->statements[at]->len - start;
}

static void
send_batch(Batch *batch, KlusterWritten *written)
{
	/* Rows that stay as they are fit their copies. */
	written->is_writing = !((const KlusterRewrite *) linitial(batch->copies))->is_new;
	execute_for_copies(batch->rewrite, batch->statements);
	written->is_writing = false;
	written->bytes += batch->bytes;
	batch->bytes = 0;
	memset(batch->statements, 0, sizeof(StringInfo) * list_length(batch->copies));
	MemoryContextReset(batch->context);
}

/*
 * A row may replace one of another source only if it is the newer one. But a transaction that has moved a unique value can be
 * committed on one shard, and still be prepared on the other.
 */
static KlusterResult *
read_newer_rows(const KlusterRewrite *source, const KlusterRows *rows)
{
	if (kluster_has_origins(source) &&
		((const KlusterRewrite *) linitial(source->spread->copies))->keeps_unique)
		kluster_await_prepared_for_ddl((uint32) linitial_int(source->shards));
	return kluster_read_rows(source, rows);
}

void
kluster_insert_into_copies(const KlusterRewrite *rewrite, const KlusterRows *rows, KlusterWritten *written)
{
	int count = list_length(rewrite->spread->copies);
	KlusterResult *result = read_newer_rows(rewrite, rows);
	Batch batch = {.rewrite = rewrite,
				   .copies = rewrite->spread->copies,
				   .computations = palloc0(sizeof(KlusterComputation *) * count),
				   .statements = palloc0(sizeof(StringInfo) * count),
				   .context = AllocSetContextCreate(CurrentMemoryContext, "kluster spread rows",
													ALLOCSET_DEFAULT_SIZES)};
	char **values;
	unsigned long *lengths;

	batch.computations[0] = kluster_begin_computation(linitial(batch.copies));
	while (kluster_fetch(result, &values, &lengths))
	{
		CHECK_FOR_INTERRUPTS();
		add_row(&batch, values, lengths);
		written->rows++;
		if (batch.bytes >= BATCH_BYTES)
			send_batch(&batch, written);
	}
	kluster_close(result);
	send_batch(&batch, written);
	MemoryContextDelete(batch.context);
	for (int i = 0; i < count; i++)
		if (batch.computations[i] != NULL)
			kluster_end_computation(batch.computations[i]);
}

/*
 * The key of each row, and a checksum for each column that is not computed, in the order of the fields. `copy`: NULL for the rows
 * of the source itself.
 */
static void
append_sums(StringInfo sql, const KlusterRewrite *source, const KlusterRewrite *copy, const KlusterRows *rows)
{
	bool in_copy = copy != NULL;
	const KlusterRewrite *table = in_copy ? copy : source;
	const KlusterRewrite *filled = in_copy ? copy : linitial(source->spread->copies);
	AttrNumber *numbers = palloc0(sizeof(AttrNumber) * list_length(source->fields));
	const ListCell *cell;

	foreach(cell, filled->targets)
	{
		const KlusterTarget *target = lfirst(cell);

		if (target->field >= 0)
			numbers[target->field] =
				in_copy ? target->column->number
						: ((const KlusterField *) list_nth(source->fields, target->field))->number;
	}
	appendStringInfo(sql, "%sSELECT %s, CONCAT_WS(',', ''", sql->len == 0 ? "" : " UNION ALL ",
					 kluster_key_list(table, in_copy));
	for (int i = 0; i < list_length(source->fields); i++)
	{
		/* Its text depends on whether the column has room for sentinels. */
		bool is_moment =
			kluster_is_moment(((const KlusterField *) list_nth(source->fields, i))->codec->mapped.form);

		if (numbers[i] == 0)
			continue;
		appendStringInfoString(sql, is_moment ? ", IFNULL(CRC32(CAST(" : ", IFNULL(CRC32(");
		kluster_append_whole(sql, table, numbers[i], in_copy);
		appendStringInfoString(sql, is_moment ? " AS DATETIME(6))), '')" : "), '')");
	}
	appendStringInfo(sql, ") FROM %s WHERE %s", kluster_aliased(table, in_copy),
					 in_copy ? condition_in_copy(source, copy, rows)
							 : kluster_rows_condition(source, rows, false));
}

static List *
add_samples(List *samples, const KlusterRewrite *rewrite, uint32 shard, const char *sql, int weight)
{
	KlusterResult *result = kluster_query(kluster_ddl_connection(shard), sql);
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		Sample *sample = palloc(sizeof(Sample));

		sample->key = kluster_key_row(kluster_stored_key(rewrite, values, lengths));
		sample->sums = pstrdup(values[list_length(rewrite->key)]);
		sample->weight = weight;
		samples = lappend(samples, sample);
	}
	kluster_close(result);
	return samples;
}

static int
compare_samples(const ListCell *one, const ListCell *other)
{
	const Sample *a = lfirst(one);
	const Sample *b = lfirst(other);
	int order = strcmp(a->key, b->key);

	return order != 0 ? order : strcmp(a->sums, b->sums);
}

static List *
samples_of(const KlusterRewrite *rewrite, const KlusterRows *rows)
{
	int mirrors = list_length(((const KlusterRewrite *) linitial(rewrite->spread->copies))->shards);
	StringInfoData sql;
	List *samples;
	const ListCell *shard;
	const ListCell *cell;

	initStringInfo(&sql);
	append_sums(&sql, rewrite, NULL, rows);
	samples = add_samples(NIL, rewrite, (uint32) linitial_int(rewrite->shards), sql.data, mirrors);
	foreach(shard, kluster_written_shards(rewrite))
	{
		resetStringInfo(&sql);
		foreach(cell, rewrite->spread->copies)
		{
			if (list_member_int(((const KlusterRewrite *) lfirst(cell))->shards, lfirst_int(shard)))
				append_sums(&sql, rewrite, lfirst(cell), rows);
			if (sql.len == 0 || (sql.len < BATCH_BYTES && cell != list_last_cell(rewrite->spread->copies)))
				continue;
			samples = add_samples(samples, rewrite, (uint32) lfirst_int(shard), sql.data, -1);
			resetStringInfo(&sql);
		}
	}
	return samples;
}

List *
kluster_compare_copies(const KlusterRewrite *rewrite, const KlusterRows *rows)
{
	List *samples = samples_of(rewrite, rows);
	List *keys = NIL;
	int balance = 0;
	ListCell *cell;

	list_sort(samples, compare_samples);
	foreach(cell, samples)
	{
		Sample *sample = lfirst(cell);

		balance += sample->weight;
		if (cell != list_last_cell(samples) && compare_samples(cell, cell + 1) == 0)
			continue;
		if (balance != 0 && (keys == NIL || strcmp(llast(keys), sample->key) != 0))
			keys = lappend(keys, sample->key);
		balance = 0;
	}
	return keys;
}
