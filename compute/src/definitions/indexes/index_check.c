/*
 * index_check.c: compares index columns with their rows, and repairs them.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/compat.h"
#include "definitions/indexes/index_check.h"
#include "definitions/indexes/index_rows.h"
#include "definitions/rewrite/rewrite_attempt.h"
#include "definitions/rewrite/rewrite_key.h"
#include "definitions/rewrite/rewrite_pace.h"
#include "remote/connection.h"
#include "remote/connections/connect.h"
#include "topology/closure.h"

/* With more rows that are not computed, reading the whole table is faster than finding them by the index. */
#define FEW_ROWS 10000

/* Rows that others have locked are tried so often, with this pause. */
#define MOST_ATTEMPTS 50
#define PAUSE_MILLISECONDS 100

typedef struct Check
{
	KlusterIndexRows *rows;
	List *findings;
	bool repairs;
	bool has_duplicates;
	bool is_second_round; /* which counts duplicates instead of differences */
	KlusterPace *pace;
	List *former_walks; /* numbers of the columns whose missing rows are counted already */

	/* The batch at hand. */
	const char *index;
	const char *condition;
	const List *after;
	List *read;

	/* The repair at hand. */
	List *keys;			  /* texts of kluster_key_row() */
	bool without_digests; /* for a duplicate */
	List *repaired;
} Check;

static const KlusterIndexColumn *
column_at(const Check *check, int position)
{
	return list_nth(check->rows->columns, position);
}

static KlusterIndexFinding *
finding_of(const Check *check, Oid index)
{
	ListCell *cell;

	foreach(cell, check->findings)
		if (((KlusterIndexFinding *) lfirst(cell))->index == index)
			return lfirst(cell);
	return NULL;
}

/* A row counts once for an index with two columns. Returns false if the row is right. */
static bool
count_row(const Check *check, const KlusterIndexRow *row)
{
	List *missing = NIL;
	List *wrong = NIL;
	ListCell *cell;

	for (int i = 0; i < list_length(check->rows->columns); i++)
		if (row->is_missing[i])
			missing = list_append_unique_oid(missing, column_at(check, i)->index);
		else if (row->differs[i])
			wrong = list_append_unique_oid(wrong, column_at(check, i)->index);
	foreach(cell, check->former_walks)
		if (row->is_missing[lfirst_int(cell)])
			return true;
	foreach(cell, check->is_second_round ? NIL : wrong)
		finding_of(check, lfirst_oid(cell))->wrong++;
	foreach(cell, check->is_second_round ? NIL : list_difference_oid(missing, wrong))
		finding_of(check, lfirst_oid(cell))->missing++;
	return missing != NIL || wrong != NIL;
}

/* Never waits for a row, so that no transaction of an application ends in a deadlock. */
static void
attempt_repair(void *argument)
{
	Check *check = argument;
	KlusterRows rows = {.keys = check->keys};
	uint32 shard = (uint32) linitial_int(check->rows->table->shards);
	ListCell *cell;

	kluster_execute(kluster_ddl_connection(shard), "START TRANSACTION", NULL);
	PG_TRY();
	{
		check->repaired =
			kluster_read_index_rows(check->rows, "PRIMARY",
									psprintf("%s ORDER BY %s FOR UPDATE SKIP LOCKED",
											 kluster_rows_condition(check->rows->table, &rows, false),
											 kluster_key_list(check->rows->table, false)));
		foreach(cell, check->without_digests ? check->repaired : NIL)
			for (int i = 0; i < list_length(check->rows->columns); i++)
				if (column_at(check, i)->kind == KLUSTER_DIGEST &&
					((KlusterIndexRow *) lfirst(cell))->differs[i])
					((KlusterIndexRow *) lfirst(cell))->entries[i] = "NULL";
		kluster_store_index_rows(check->rows, check->repaired);
		kluster_execute(kluster_ddl_connection(shard), "COMMIT", NULL);
	}
	PG_CATCH();
	{
		/* Ends the transaction. */
		kluster_drop(kluster_cached_connection(KLUSTER_DDL, shard));
		PG_RE_THROW();
	}
	PG_END_TRY();
}

/* Returns the error about a duplicate; NULL if there is none. Rows that stay locked, or were deleted, are left out. */
static ErrorData *
repair_rows(Check *check, const List *keys)
{
	/* Any signal ends a pause. */
	TimestampTz until =
		TimestampTzPlusMilliseconds(GetCurrentTimestamp(), (int64) MOST_ATTEMPTS * PAUSE_MILLISECONDS);

	check->keys = list_copy(keys);
	for (int attempt = 0; (attempt < MOST_ATTEMPTS || GetCurrentTimestamp() < until) && check->keys != NIL;
		 attempt++)
	{
		ErrorData *error = kluster_try_through_failover(attempt_repair, check);
		KlusterRows rest;
		ListCell *cell;
		ListCell *key;

		if (error != NULL && error->sqlerrcode != ERRCODE_UNIQUE_VIOLATION)
			ReThrowError(error);
		if (error != NULL)
			return error;
		foreach(cell, check->repaired)
		{
			char *done = kluster_key_row(((const KlusterIndexRow *) lfirst(cell))->key);

			foreach(key, check->keys)
				if (strcmp(lfirst(key), done) == 0)
				{
					check->keys = foreach_delete_current(check->keys, key);
					break;
				}
		}
		rest = (KlusterRows){.keys = check->keys};
		if (check->keys == NIL ||
			kluster_read_index_rows(check->rows, "PRIMARY",
									kluster_rows_condition(check->rows->table, &rest, false)) == NIL)
			break;
		kluster_pause(PAUSE_MILLISECONDS);
	}
	return NULL;
}

static void
count_duplicate(const Check *check, const ErrorData *error)
{
	for (int i = 0; i < list_length(check->rows->columns); i++)
		if (strstr(error->message, column_at(check, i)->name) != NULL)
			finding_of(check, column_at(check, i)->index)->duplicates++;
}

/* Halves the rows until the duplicates are alone. These get all entries except the digests that they cannot have. */
static void
repair_some(Check *check, const List *keys)
{
	ErrorData *error = repair_rows(check, keys);
	int half = list_length(keys) / 2;

	if (error == NULL)
		return;
	if (half > 0)
	{
		repair_some(check, list_truncate(list_copy(keys), half));
		repair_some(check, list_copy_tail(keys, half));
		return;
	}
	check->has_duplicates = true;
	if (check->is_second_round)
		count_duplicate(check, error);
	check->without_digests = true;
	(void) repair_rows(check, keys);
	check->without_digests = false;
}

static void
read_batch(void *argument)
{
	Check *check = argument;

	check->read = kluster_next_index_rows(check->rows, check->index, check->condition, check->after);
}

/* The repair would wait for the row locks of its own transaction. */
static void
check_repairable(const KlusterRewrite *table)
{
	if (kluster_cached_connection(KLUSTER_DATA, (uint32) linitial_int(table->shards))->begun)
		ereport(
			ERROR,
			(errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
			 errmsg(
				 "cannot repair the indexes of table \"%s\" after other statements on its shard in the same transaction",
				 table->before->label),
			 errhint("Repair them in a transaction of its own.")));
	kluster_refuse_shard_triggers(table->before);
}

static void
check_batch(Check *check)
{
	ErrorData *error = NULL;
	List *keys = NIL;
	ListCell *cell;

	if (check->rows->sees_own_rows)
		read_batch(check);
	else
		error = kluster_try_through_failover(read_batch, check);
	if (error != NULL)
		ReThrowError(error);
	foreach(cell, check->read)
		if (count_row(check, lfirst(cell)))
			keys = lappend(keys, kluster_key_row(((const KlusterIndexRow *) lfirst(cell))->key));
	if (!check->repairs || keys == NIL)
		return;
	check_repairable(check->rows->table);
	repair_some(check, keys);
	kluster_keep_pace(check->pace, check->rows->table->shards);
}

static void
walk(Check *check, const char *index, const char *condition)
{
	MemoryContext caller = CurrentMemoryContext;
	MemoryContext former = NULL;

	check->index = index;
	check->condition = condition;
	check->after = NIL;
	do
	{
		MemoryContext own = AllocSetContextCreate(caller, "kluster index check", ALLOCSET_DEFAULT_SIZES);

		MemoryContextSwitchTo(own);
		check_batch(check);
		check->after = check->read == NIL ? NIL : ((const KlusterIndexRow *) llast(check->read))->key;
		if (former != NULL)
			MemoryContextDelete(former);
		former = own;
	} while (list_length(check->read) == KLUSTER_INDEX_BATCH_ROWS);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(former);
}

static char *
missing_condition(const KlusterIndexColumn *column)
{
	StringInfoData condition;

	initStringInfo(&condition);
	if (column->kind == KLUSTER_DIGEST)
		appendStringInfo(&condition, "t.`%s` IS NULL", column->name);
	else
		kluster_append_missing(&condition, column->kind, psprintf("t.`%s`", column->name));
	return condition.data;
}

static bool
has_many_missing(const Check *check, const KlusterIndexColumn *column)
{
	return kluster_has_row(kluster_ddl_connection((uint32) linitial_int(check->rows->table->shards)),
						   psprintf("SELECT 1 FROM %s FORCE INDEX (`%s`) WHERE %s LIMIT 1 OFFSET %d",
									kluster_aliased(check->rows->table, false), column->name,
									missing_condition(column), FEW_ROWS));
}

/* Many rows may have no digest by right. Another column of the index tells better which rows are not computed. */
static bool
tells_missing(const Check *check, const KlusterIndexColumn *column)
{
	const ListCell *cell;

	foreach(cell, column->kind == KLUSTER_DIGEST ? check->rows->columns : NIL)
		if (lfirst(cell) != column && ((const KlusterIndexColumn *) lfirst(cell))->index == column->index)
			return false;
	return true;
}

static void
walk_missing(Check *check)
{
	for (int i = 0; i < list_length(check->rows->columns); i++)
	{
		const KlusterIndexColumn *column = column_at(check, i);

		if (!tells_missing(check, column))
			continue;
		walk(check, has_many_missing(check, column) ? "PRIMARY" : column->name, missing_condition(column));
		check->former_walks = lappend_int(check->former_walks, i);
	}
}

static void
walk_rows(Check *check, bool only_missing)
{
	check->former_walks = NIL;
	if (only_missing)
		walk_missing(check);
	else
		walk(check, "PRIMARY", "TRUE");
}

/* A row may only have been the duplicate of a wrong digest, so duplicates count when all other rows are repaired. */
static void
check_shard(Check *check, bool only_missing)
{
	check->is_second_round = check->has_duplicates = false;
	walk_rows(check, only_missing);
	check->is_second_round = true;
	if (check->has_duplicates)
		walk_rows(check, false);
}

static List *
check_table(Oid relid, bool repairs, bool only_missing, bool sees_own_rows)
{
	KlusterTableShape *shape = kluster_read_shape(relid);
	Check check = {.repairs = repairs, .pace = kluster_begin_pace()};
	List *columns = NIL;
	ListCell *cell;

	foreach(cell, shape->index_columns)
	{
		KlusterIndexColumn *column = lfirst(cell);

		if (!column->is_current)
			continue;
		columns = lappend(columns, column);
		if (finding_of(&check, column->index) != NULL)
			continue;
		check.findings = lappend(check.findings, palloc0(sizeof(KlusterIndexFinding)));
		((KlusterIndexFinding *) llast(check.findings))->index = column->index;
	}
	if (columns == NIL)
		return NIL;
	check.rows = kluster_begin_index_rows(shape, columns);
	check.rows->compares = true;
	check.rows->sees_own_rows = sees_own_rows;
	foreach(cell, kluster_shards_of(shape))
	{
		check.rows->table->shards = list_make1_int(lfirst_int(cell));
		check_shard(&check, only_missing);
	}
	return check.findings;
}

List *
kluster_check_index_columns(Oid relid, bool repairs, bool only_missing)
{
	return check_table(relid, repairs, only_missing, false);
}

bool
kluster_has_right_entries(Oid relid)
{
	ListCell *cell;

	foreach(cell,
			list_concat(check_table(relid, false, false, true), check_table(relid, false, false, false)))
		if (((KlusterIndexFinding *) lfirst(cell))->missing + ((KlusterIndexFinding *) lfirst(cell))->wrong >
			0)
			return false;
	return true;
}

PG_FUNCTION_INFO_V1(kluster_check_indexes);

Datum
kluster_check_indexes(PG_FUNCTION_ARGS)
{
	ReturnSetInfo *result = (ReturnSetInfo *) fcinfo->resultinfo;
	Oid relid = PG_GETARG_OID(0);
	bool repairs = PG_GETARG_BOOL(1);
	LOCKMODE mode = repairs ? RowExclusiveLock : AccessShareLock;
	ListCell *table;
	ListCell *cell;

	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relid));
	if (repairs)
	{
		PreventCommandIfReadOnly("check_indexes()");
		kluster_require_open("check_indexes()");
	}
	InitMaterializedSRF(fcinfo, 0);
	LockRelationOid(relid, mode);
	foreach(table, get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE
					   ? find_all_inheritors(relid, mode, NULL)
					   : list_make1_oid(relid))
		foreach(cell, kluster_is_managed(lfirst_oid(table))
						  ? kluster_check_index_columns(lfirst_oid(table), repairs, PG_GETARG_BOOL(2))
						  : NIL)
		{
			const KlusterIndexFinding *finding = lfirst(cell);
			Datum values[] = {ObjectIdGetDatum(finding->index), Int64GetDatum(finding->missing),
							  Int64GetDatum(finding->wrong), Int64GetDatum(finding->duplicates)};
			bool nulls[lengthof(values)] = {0};

			tuplestore_putvalues(result->setResult, result->setDesc, values, nulls);
		}
	return (Datum) 0;
}
