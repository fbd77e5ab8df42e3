/*
 * conflict_search.c: reads the stored rows that can conflict with given ones.
 */
#include "postgres.h"

#include "access/stratnum.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "base/quote.h"
#include "constraints/conflict_search.h"
#include "constraints/key_text.h"
#include "index/index_column.h"
#include "read/locking/key_wait.h"
#include "remote/connection.h"
#include "remote/statements/result.h"
#include "remote/statements/statement.h"
#include "remote/connections/level.h"
#include "table/exclusion.h"
#include "table/keys/key_form.h"
#include "table/keys/overflow.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "table/row_stamps.h"
#include "table/table_connection.h"
#include "table/table_shape.h"
#include "types/value.h"

/* Rows per query. The condition for a span is long, and MySQL uses no index for too many ranges. */
#define BY_COLUMNS_AT_ONCE 500
#define BY_SORT_KEY_AT_ONCE 200
#define BY_SPAN_AT_ONCE 20
#define WITHOUT_INDEX_AT_ONCE 100000

/* Without an index, all rows are candidates. */
#define MOST_COMPARED 1000

/* A column in the result. */
typedef struct Field
{
	AttrNumber number;
	char *name;			 /* quoted */
	KlusterCodec *codec; /* NULL: the number of the row */
} Field;

struct KlusterConflictSearch
{
	Oid relid;
	uint32 shard;
	bool has_stamps;
	KlusterKeySide side; /* with the columns that must be equal */
	char *select;
	char *from;		/* up to the condition */
	List *sources;	/* of Field */
	List *identity; /* the same, behind them */
	TupleTableSlot *slot;

	int count;		/* of the parts that narrow the search down */
	int *positions; /* in the index */

	/* By an index column. */
	KlusterIndexColumn *column;
	KlusterIndexCodec *codec;
	ScanKeyData *keys;

	/* By columns of the table. */
	KlusterCodec **codecs;
	char **names; /* quoted */

	KlusterResult *result;
	char **fields;
	unsigned long *lengths;
	bool has_met_lock;
};

static Oid
operator_of(Relation index, const IndexInfo *info, int position)
{
	Oid type = index->rd_opcintype[position];

	return info->ii_ExclusionOps != NULL
			   ? info->ii_ExclusionOps[position]
			   : get_opfamily_member(index->rd_opfamily[position], type, type, BTEqualStrategyNumber);
}

static bool
is_equal_column(Relation index, int position)
{
	if (index->rd_index->indisexclusion)
		return kluster_must_be_equal(index, position);
	return !index->rd_index->indnullsnotdistinct && kluster_has_index_at_shard(index) &&
		   kluster_is_exact_part(index, position);
}

/* Not if the columns of the table tell rows apart that the index column does not. */
static bool
try_index_column(KlusterConflictSearch *search, Relation index, const IndexInfo *info, KlusterIndexKind kind)
{
	KlusterIndexColumn *column = kluster_index_column(index, kind);

	if (column == NULL || !column->is_current)
		return false;
	search->count = 0;
	search->keys = palloc0(sizeof(ScanKeyData) * column->definition->count);
	for (int i = 0; i < column->definition->count; i++)
	{
		if (!kluster_can_search(column->definition, kind, i, operator_of(index, info, i)))
		{
			if (is_equal_column(index, i))
				return false;
			continue;
		}
		search->keys[search->count] =
			(ScanKeyData){.sk_attno = (AttrNumber) (i + 1),
						  .sk_strategy = info->ii_ExclusionOps != NULL ? info->ii_ExclusionStrats[i]
																	   : BTEqualStrategyNumber,
						  .sk_collation = index->rd_indcollation[i]};
		search->positions[search->count++] = i;
	}
	if (search->count == 0)
		return false;
	search->column = column;
	search->codec = kluster_index_codec(column->definition, kind);
	return true;
}

/* Returns the name of the index on the shard; NULL if none helps. */
static const char *
choose_way(KlusterConflictSearch *search, Relation index, const IndexInfo *info)
{
	AttrNumber columns[INDEX_MAX_KEYS] = {0};
	bool is_key = kluster_enforcer(index) == KLUSTER_BY_SHARD_KEY;

	search->positions = palloc(sizeof(int) * index->rd_index->indnkeyatts);
	if (!is_key && (try_index_column(search, index, info, KLUSTER_SORT_KEY) ||
					try_index_column(search, index, info, KLUSTER_SPAN)))
	{
		search->side = kluster_key_side(search->relid, columns, 0);
		return search->column->name;
	}
	search->count = 0;
	search->codecs = palloc(sizeof(KlusterCodec *) * index->rd_index->indnkeyatts);
	search->names = palloc(sizeof(char *) * index->rd_index->indnkeyatts);
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		if (!is_equal_column(index, i))
			continue;
		columns[search->count] = index->rd_index->indkey.values[i];
		search->codecs[search->count] = kluster_column_codec(search->relid, columns[search->count]);
		search->names[search->count] = kluster_key_side(search->relid, &columns[search->count], 1).columns;
		search->positions[search->count++] = i;
	}
	search->side = kluster_key_side(search->relid, columns, search->count);
	if (search->count == 0)
		return NULL;
	return is_key ? kluster_remote_key_name(index) : RelationGetRelationName(index);
}

static List *
fields_of(Relation table, const Bitmapset *columns)
{
	List *fields = NIL;
	int number = -1;

	while ((number = bms_next_member(columns, number)) >= 0)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(table), number - 1);
		Field *field = palloc(sizeof(Field));

		field->number = (AttrNumber) number;
		field->name = kluster_identifier(kluster_column_name(RelationGetRelid(table), field->number));
		field->codec = kluster_codec(column->atttypid, column->atttypmod);
		fields = lappend(fields, field);
	}
	return fields;
}

static List *
identity_of(Relation table)
{
	const char *row_column = kluster_table(RelationGetRelid(table))->row_column;
	Field *number;

	if (row_column == NULL)
		return fields_of(table, kluster_key_columns(RelationGetRelid(table)));
	number = palloc0(sizeof(Field));
	number->name = kluster_identifier(row_column);
	return list_make1(number);
}

static char *
select_text(const KlusterConflictSearch *search)
{
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT ");
	foreach(cell, search->sources)
	{
		kluster_append_whole_column(&sql, search->relid, ((const Field *) lfirst(cell))->number, NULL);
		appendStringInfoChar(&sql, ',');
	}
	foreach(cell, search->identity)
		appendStringInfo(&sql, "%s%s", foreach_current_index(cell) == 0 ? "" : ",",
						 ((const Field *) lfirst(cell))->name);
	return sql.data;
}

/*
 * Names the index, because MySQL would read a small table without it, and wait for rows with other values that other
 * transactions have written. It could also read all rows in an index whose order changes with other columns.
 */
static char *
from_text(const KlusterConflictSearch *search, const char *index)
{
	if (index == NULL)
		return psprintf(" FROM %s FORCE INDEX (PRIMARY)", search->side.table);
	return psprintf(" FROM %s FORCE INDEX (%s) WHERE ", search->side.table, kluster_identifier(index));
}

static Bitmapset *
all_columns(Relation table)
{
	Bitmapset *columns = NULL;

	for (int i = 0; i < RelationGetDescr(table)->natts; i++)
		if (!TupleDescAttr(RelationGetDescr(table), i)->attisdropped)
			columns = bms_add_member(columns, i + 1);
	return columns;
}

KlusterConflictSearch *
kluster_begin_conflict_search(Relation table, Relation index, const IndexInfo *info, bool reads_all)
{
	KlusterConflictSearch *search = palloc0(sizeof(KlusterConflictSearch));

	search->relid = RelationGetRelid(table);
	search->shard = kluster_reading_shard(kluster_table(search->relid)->shard);
	search->has_stamps = kluster_table(search->relid)->has_stamps;
	search->sources =
		fields_of(table, reads_all ? all_columns(table) : kluster_index_definition(index)->sources);
	search->identity = identity_of(table);
	KLUSTER_ASSERT(search->identity != NIL);
	search->slot = MakeSingleTupleTableSlot(CreateTupleDescCopy(RelationGetDescr(table)), &TTSOpsVirtual);
	search->select = select_text(search);
	search->from = from_text(search, choose_way(search, index, info));
	return search;
}

int
kluster_conflicts_at_once(const KlusterConflictSearch *search)
{
	if (search->column != NULL)
		return search->column->kind == KLUSTER_SPAN ? BY_SPAN_AT_ONCE : BY_SORT_KEY_AT_ONCE;
	return search->count > 0 ? BY_COLUMNS_AT_ONCE : WITHOUT_INDEX_AT_ONCE;
}

static void
append_by_index_column(StringInfo sql, KlusterConflictSearch *search, const KlusterIndexRow *rows, int count)
{
	char *name = kluster_identifier(search->column->name);

	appendStringInfoChar(sql, '(');
	kluster_append_missing(sql, search->column->kind, name);
	for (int row = 0; row < count; row++)
	{
		for (int i = 0; i < search->count; i++)
		{
			search->keys[i].sk_flags = rows[row].nulls[search->positions[i]] ? SK_ISNULL | SK_SEARCHNULL : 0;
			search->keys[i].sk_argument = rows[row].values[search->positions[i]];
		}
		appendStringInfoString(sql, " OR (");
		kluster_append_search(sql, search->codec, name, search->keys, search->count);
		appendStringInfoChar(sql, ')');
	}
	appendStringInfoChar(sql, ')');
}

/* Without a list the shard can keep the statement prepared. */
static void
append_equalities(StringInfo sql, const KlusterConflictSearch *search, const KlusterIndexRow *row)
{
	for (int i = 0; i < search->count; i++)
	{
		appendStringInfo(sql, "%s%s = ", i == 0 ? "" : " AND ", search->names[i]);
		kluster_append_value(sql, search->codecs[i], row->values[search->positions[i]]);
	}
}

static void
append_by_columns(StringInfo sql, const KlusterConflictSearch *search, const KlusterIndexRow *rows, int count)
{
	appendStringInfo(sql, "(%s) IN (", search->side.columns);
	for (int row = 0; row < count; row++)
	{
		for (int i = 0; i < search->count; i++)
		{
			appendStringInfoString(sql, i > 0 ? "," : row > 0 ? ",(" : "(");
			kluster_append_value(sql, search->codecs[i], rows[row].values[search->positions[i]]);
		}
		appendStringInfoChar(sql, ')');
	}
	appendStringInfoChar(sql, ')');
}

void
kluster_append_conflict_rows(StringInfo sql, KlusterConflictSearch *search, const KlusterIndexRow *rows,
							 int count)
{
	appendStringInfoString(sql, search->from);

	/* For several ranges, MySQL reads all of a small index that has the needed columns, and meets the locks of other values. */
	if (search->has_stamps && search->count > 0 && (count > 1 || search->column != NULL))
		appendStringInfoString(sql, KLUSTER_ROW_VERSION " IS NOT NULL AND ");
	if (search->column != NULL)
		append_by_index_column(sql, search, rows, count);
	else if (count == 1)
		append_equalities(sql, search, rows);
	else if (search->count > 0)
		append_by_columns(sql, search, rows, count);
}

/* Returns KlusterFoundRows. */
static List *
read_stamps(KlusterRowLocker *locker, KlusterConnection *connection, const char *sql)
{
	KlusterResult *result = kluster_query(connection, sql);
	List *rows = NIL;
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		KlusterFoundRow row = kluster_read_identity(locker, values, lengths);

		rows = lappend(rows, memcpy(palloc(sizeof(row)), &row, sizeof(row)));
	}
	kluster_close(result);
	return rows;
}

/* Both lists have the same order. Returns the rows at the first place where they differ. */
static List *
first_difference(const List *seen, const List *newest)
{
	for (int i = 0; i < Max(list_length(seen), list_length(newest)); i++)
	{
		KlusterFoundRow *one = i < list_length(seen) ? list_nth(seen, i) : NULL;
		KlusterFoundRow *other = i < list_length(newest) ? list_nth(newest, i) : NULL;

		if (one == NULL || other == NULL)
			return list_make1(one == NULL ? other : one);
		if (one->birth != other->birth || one->version != other->version)
			return list_make2(one, other);
	}
	return NIL;
}

bool
kluster_are_candidates_settled(KlusterConflictSearch *search, const KlusterIndexRow *row, int waits)
{
	KlusterRowLocker *locker;
	StringInfoData sql;

	if (!search->has_stamps)
		return false;
	locker = kluster_row_locker(search->relid, kluster_identifier(kluster_table(search->relid)->table),
								LCS_FORSHARE);
	initStringInfo(&sql);
	appendStringInfo(&sql, "SELECT %s", kluster_identity_fields(locker));
	kluster_append_conflict_rows(&sql, search, row, 1);
	appendStringInfo(&sql, " LIMIT %d", MOST_COMPARED);
	for (;; waits--)
	{
		List *seen =
			read_stamps(locker, kluster_connection_for(search->relid, search->shard, KLUSTER_READ), sql.data);
		List *written = first_difference(
			seen, read_stamps(locker, kluster_ddl_connection(search->shard),
							  psprintf("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; %s", sql.data)));

		if (written == NIL || waits == 0)
			return written == NIL && list_length(seen) < MOST_COMPARED;
		kluster_await_writers(locker, written);
	}
}

void
kluster_start_conflict_search(KlusterConflictSearch *search, const KlusterIndexRow *rows, int count,
							  const char *locking)
{
	StringInfoData sql;
	KlusterConnection *connection;

	initStringInfo(&sql);
	appendStringInfoString(&sql, search->select);
	kluster_append_conflict_rows(&sql, search, rows, count);
	appendStringInfoString(&sql, locking);
	connection =
		kluster_connection_for(search->relid, search->shard, *locking != '\0' ? KLUSTER_WRITE : KLUSTER_READ);
	search->result = kluster_query_start_as(connection, sql.data, kluster_writing_level(),
											strstr(locking, "NOWAIT") != NULL);
	(void) kluster_columns(search->result);
}

bool
kluster_search_has_met_lock(const KlusterConflictSearch *search)
{
	KLUSTER_ASSERT(search->result == NULL);
	return search->has_met_lock;
}

TupleTableSlot *
kluster_next_conflict_candidate(KlusterConflictSearch *search)
{
	TupleTableSlot *slot = ExecClearTuple(search->slot);
	ListCell *cell;

	if (!kluster_fetch(search->result, &search->fields, &search->lengths))
	{
		search->has_met_lock = kluster_is_refused(search->result);
		kluster_close(search->result);
		search->result = NULL;
		return NULL;
	}
	memset(slot->tts_isnull, true, sizeof(bool) * slot->tts_tupleDescriptor->natts);
	foreach(cell, search->sources)
	{
		const Field *field = lfirst(cell);
		int i = foreach_current_index(cell);

		slot->tts_isnull[field->number - 1] = search->fields[i] == NULL;
		if (search->fields[i] != NULL)
			slot->tts_values[field->number - 1] =
				kluster_read_value(field->codec, search->fields[i], search->lengths[i]);
	}
	return ExecStoreVirtualTuple(slot);
}

char *
kluster_candidate_condition(const KlusterConflictSearch *search)
{
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, search->identity)
	{
		const Field *field = lfirst(cell);
		int i = list_length(search->sources) + foreach_current_index(cell);

		appendStringInfo(&sql, "%s%s = ", sql.len == 0 ? "" : " AND ", field->name);
		if (field->codec == NULL)
			appendStringInfo(&sql, UINT64_FORMAT, (uint64) strtoull(search->fields[i], NULL, 10));
		else
			kluster_append_value(&sql, field->codec,
								 kluster_read_value(field->codec, search->fields[i], search->lengths[i]));
	}
	return sql.data;
}
