/*
 * rewrite_spread.c: a rewrite whose rows go to other shards (see rewrite_spread.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "partitioning/partbounds.h"
#include "utils/memutils.h"

#include "base/quote.h"
#include "definitions/log/ddl_work.h"
#include "definitions/rewrite/rewrite_row.h"
#include "definitions/rewrite/rewrite_spread.h"
#include "definitions/tables/ddl_autocommit.h"
#include "remote/connection.h"
#include "remote/connections/state.h"
#include "remote/statements/metadata.h"
#include "remote/statements/progress.h"
#include "remote/statements/result.h"
#include "table/shape_text.h"

/* The statements for all copies are sent when they have this size together. */
#define BATCH_BYTES (1024 * 1024)

/* The INSERT statements that are being written, one for each copy. */
typedef struct Batch
{
	const KlusterRewrite *rewrite;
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

	foreach(cell, rewrite->copies)
		shards = list_concat_unique_int(shards, ((const KlusterRewrite *) lfirst(cell))->shards);
	return rewrite->copies == NIL ? rewrite->shards : shards;
}

/* The switch would find this out too, but after all rows are copied. */
static void
require_free_name(const KlusterRewrite *copy, uint32 shard)
{
	const KlusterTableShape *after = copy->after;

	if ((after->relid == copy->before->relid && shard == copy->before->shard) ||
		kluster_work_drops(shard, after->database, after->table))
		return;
	if (kluster_has_row(
			kluster_ddl_connection(shard),
			psprintf("SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s",
					 kluster_literal(after->database), kluster_literal(after->table))))
		ereport(ERROR, (errcode(ERRCODE_DUPLICATE_TABLE),
						errmsg("cannot distribute table \"%s\": shard %u has a table %s already",
							   copy->before->label, shard, kluster_table_text(after->database, after->table)),
						errdetail("Another transaction is creating it, or it was created in MySQL."),
						errhint("Try again later, or rename that table.")));
}

void
kluster_create_copies(const KlusterRewrite *rewrite)
{
	const ListCell *cell;
	const ListCell *shard;

	foreach(cell, rewrite->copies)
	{
		KlusterRewrite *copy = lfirst(cell);

		foreach(shard, copy->shards)
		{
			require_free_name(copy, (uint32) lfirst_int(shard));
			kluster_free_for_ddl((uint32) lfirst_int(shard), NULL, copy->after);
		}
		kluster_create_copy(copy);
		kluster_progress_beat();
	}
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
		foreach(cell, rewrite->copies)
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
	StringInfo *statements = palloc0(sizeof(StringInfo) * list_length(rewrite->copies));
	uint64 bytes = 0;
	const ListCell *cell;

	foreach(cell, rewrite->copies)
	{
		int at = foreach_current_index(cell);
		char *condition = kluster_rows_condition(lfirst(cell), rows, true);

		statements[at] = makeStringInfo();
		appendStringInfo(statements[at], "DELETE FROM %s WHERE %s", kluster_aliased(lfirst(cell), true),
						 condition);
		pfree(condition);
		bytes += statements[at]->len;
		/* Each of them repeats the list of keys, which can be long. */
		if (bytes < BATCH_BYTES && cell != list_last_cell(rewrite->copies))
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

/* The position of the copy for a row. As PostgreSQL routes it, because all partitions have the same modulus. */
static int
route(const KlusterRewrite *rewrite, char **values, unsigned long *lengths)
{
	KlusterRouting *routing = rewrite->routing;
	Datum key[PARTITION_MAX_KEYS] = {0};
	bool is_null[PARTITION_MAX_KEYS] = {false};

	if (routing == NULL)
		return 0;
	for (int i = 0; i < routing->count; i++)
	{
		int at = routing->fields[i];

		is_null[i] = values[at] == NULL;
		if (!is_null[i])
			key[i] = kluster_read_value(((const KlusterField *) list_nth(rewrite->fields, at))->codec,
										values[at], lengths[at]);
	}
	return (int) (compute_partition_hash_value(routing->count, routing->hashes, routing->collations, key,
											   is_null) %
				  list_length(rewrite->copies));
}

static void
add_row(Batch *batch, char **values, unsigned long *lengths)
{
	MemoryContext caller = MemoryContextSwitchTo(batch->context);
	int at = route(batch->rewrite, values, lengths);
	const KlusterRewrite *copy = list_nth(batch->rewrite->copies, at);
	int start;

	if (batch->statements[at] == NULL)
		kluster_begin_copy_insert(batch->statements[at] = palloc(sizeof(StringInfoData)), copy);
	else
		appendStringInfoChar(batch->statements[at], ',');
	MemoryContextSwitchTo(caller);
	if (batch->computations[at] == NULL)
		batch->computations[at] = kluster_begin_computation(copy);
	start = batch->statements[at]->len;
	kluster_append_new_row(batch->statements[at], batch->computations[at], values, lengths);
	batch->bytes += batch->statements[at]->len - start;
}

static void
send_batch(Batch *batch, KlusterWritten *written)
{
	execute_for_copies(batch->rewrite, batch->statements);
	written->bytes += batch->bytes;
	batch->bytes = 0;
	memset(batch->statements, 0, sizeof(StringInfo) * list_length(batch->rewrite->copies));
	MemoryContextReset(batch->context);
}

void
kluster_insert_into_copies(const KlusterRewrite *rewrite, const KlusterRows *rows, KlusterWritten *written)
{
	int count = list_length(rewrite->copies);
	KlusterResult *result = kluster_read_rows(rewrite, rows);
	Batch batch = {.rewrite = rewrite,
				   .computations = palloc0(sizeof(KlusterComputation *) * count),
				   .statements = palloc0(sizeof(StringInfo) * count),
				   .context = AllocSetContextCreate(CurrentMemoryContext, "kluster spread rows",
													ALLOCSET_DEFAULT_SIZES)};
	char **values;
	unsigned long *lengths;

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

/* The key of each row, and a checksum for each of its columns. They are in the same order in the table and in its copies. */
static void
append_sums(StringInfo sql, const KlusterRewrite *rewrite, const KlusterRows *rows, bool in_copy)
{
	const KlusterTableShape *shape = in_copy ? rewrite->after : rewrite->before;

	appendStringInfo(sql, "%sSELECT %s, CONCAT_WS(',', ''", sql->len == 0 ? "" : " UNION ALL ",
					 kluster_key_list(rewrite, in_copy));
	for (int i = 0; i < shape->column_count; i++)
	{
		appendStringInfoString(sql, ", IFNULL(CRC32(");
		kluster_append_whole(sql, rewrite, shape->columns[i].number, in_copy);
		appendStringInfoString(sql, "), '')");
	}
	appendStringInfo(sql, ") FROM %s WHERE %s", kluster_aliased(rewrite, in_copy),
					 kluster_rows_condition(rewrite, rows, in_copy));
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
	int mirrors = list_length(((const KlusterRewrite *) linitial(rewrite->copies))->shards);
	StringInfoData sql;
	List *samples;
	const ListCell *shard;
	const ListCell *cell;

	initStringInfo(&sql);
	append_sums(&sql, rewrite, rows, false);
	samples = add_samples(NIL, rewrite, (uint32) linitial_int(rewrite->shards), sql.data, mirrors);
	foreach(shard, kluster_written_shards(rewrite))
	{
		resetStringInfo(&sql);
		foreach(cell, rewrite->copies)
		{
			if (list_member_int(((const KlusterRewrite *) lfirst(cell))->shards, lfirst_int(shard)))
				append_sums(&sql, lfirst(cell), rows, true);
			if (sql.len == 0 || (sql.len < BATCH_BYTES && cell != list_last_cell(rewrite->copies)))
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

void
kluster_put_copies_in_place(const KlusterRewrite *rewrite)
{
	const ListCell *cell;
	const ListCell *id;

	foreach(cell, rewrite->copies)
	{
		const KlusterRewrite *copy = lfirst(cell);

		foreach(id, copy->shards)
		{
			uint32 shard = (uint32) lfirst_int(id);

			if (kluster_work_drops(shard, copy->after->database, copy->after->table))
				kluster_work_set_aside(shard, copy->after->database, copy->after->table);
			kluster_finish_copy(copy, shard);
			kluster_put_in_place(copy->after, shard, &copy->copy, NULL, false);
		}
	}
}
