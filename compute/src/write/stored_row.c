/*
 * stored_row.c: reads one row of a table that a statement changes, and compares it with an earlier version.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "utils/datum.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/deparse.h"
#include "read/own_changes.h"
#include "remote/connection.h"
#include "table/keys/overflow.h"
#include "table/mirrors.h"
#include "write/inner_changes.h"
#include "write/stored_row.h"

typedef struct KlusterRowReader
{
	StringInfoData select; /* up to the table */
	KlusterCodec **codecs; /* by attribute; NULL for a dropped one */
} KlusterRowReader;

static bool
has_row_numbers(const KlusterModify *modify)
{
	return modify->table->row_column != NULL &&
		   bms_is_empty(kluster_key_columns(RelationGetRelid(modify->relation)));
}

static KlusterRowReader *
begin_reader(const KlusterModify *modify)
{
	MemoryContext caller = MemoryContextSwitchTo(modify->estate->es_query_cxt);
	TupleDesc description = RelationGetDescr(modify->relation);
	KlusterRowReader *reader = palloc(sizeof(KlusterRowReader));

	reader->codecs = palloc0(sizeof(KlusterCodec *) * (description->natts + 1));
	initStringInfo(&reader->select);
	appendStringInfoString(&reader->select, "SELECT ");
	for (int i = 0; i < description->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(description, i);

		if (column->attisdropped)
			continue;
		reader->codecs[i] = kluster_codec(column->atttypid, column->atttypmod);
		kluster_append_whole_column(&reader->select, RelationGetRelid(modify->relation), column->attnum,
									NULL);
		appendStringInfoChar(&reader->select, ',');
	}
	/* A table can be without columns. */
	if (has_row_numbers(modify))
		kluster_append_identifier(&reader->select, modify->table->row_column);
	else
		appendStringInfoChar(&reader->select, '0');
	appendStringInfoString(&reader->select, " FROM ");
	MemoryContextSwitchTo(caller);
	return reader;
}

const char *
kluster_stored_row_select(KlusterModify *modify)
{
	if (modify->reader == NULL)
		modify->reader = begin_reader(modify);
	return modify->reader->select.data;
}

HeapTuple
kluster_form_stored_row(const KlusterModify *modify, char **fields, const unsigned long *lengths)
{
	TupleDesc description = RelationGetDescr(modify->relation);
	Datum *values = palloc0(sizeof(Datum) * (description->natts + 1));
	bool *nulls = palloc(sizeof(bool) * (description->natts + 1));
	int field = 0;
	HeapTuple row;

	for (int i = 0; i < description->natts; i++)
	{
		KlusterCodec *codec = modify->reader->codecs[i];

		nulls[i] = codec == NULL || fields[field] == NULL;
		if (!nulls[i])
			values[i] = kluster_read_value(codec, fields[field], lengths[field]);
		field += codec != NULL;
	}
	row = heap_form_tuple(description, values, nulls);
	kluster_set_row_number(&row->t_self, strtoull(fields[field], NULL, 10));
	return row;
}

char *
kluster_stored_identity(const KlusterModify *modify, KlusterIdentity *key, HeapTuple row,
						TupleTableSlot *values)
{
	StringInfoData condition;

	initStringInfo(&condition);
	appendStringInfoString(&condition, " WHERE ");
	if (key != NULL && !key->whole)
		kluster_append_key(&condition, key, values);
	else
	{
		kluster_append_identifier(&condition, modify->table->row_column);
		appendStringInfo(&condition, " = " UINT64_FORMAT, kluster_row_number(&row->t_self));
	}
	return condition.data;
}

HeapTuple
kluster_lock_stored_row(KlusterModify *modify, const char *condition)
{
	StringInfoData rows;

	initStringInfo(&rows);
	kluster_append_table(&rows, modify->table);
	appendStringInfoString(&rows, condition);
	return kluster_lock_stored_row_in(modify, rows.data);
}

HeapTuple
kluster_lock_stored_row_in(KlusterModify *modify, const char *rows)
{
	const char *sql = psprintf("%s%s FOR UPDATE", kluster_stored_row_select(modify), rows);
	KlusterResult *result;
	char **fields;
	unsigned long *lengths;
	HeapTuple row = NULL;

	result =
		kluster_query(kluster_connection(kluster_reading_shard(modify->table->shard), KLUSTER_WRITE), sql);
	while (kluster_fetch(result, &fields, &lengths))
		if (row == NULL)
			row = kluster_form_stored_row(modify, fields, lengths);
	kluster_close(result);
	return row;
}

bool
kluster_has_inner_changes(const KlusterModify *modify)
{
	return modify->inner != NULL ||
		   kluster_is_changed_since(RelationGetRelid(modify->relation), modify->estate->es_output_cid + 1);
}

static bool
is_same_row(TupleDesc description, HeapTuple one, HeapTuple other)
{
	for (int i = 0; i < description->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(description, i);
		bool is_null;
		bool other_is_null;
		Datum value = heap_getattr(one, column->attnum, description, &is_null);
		Datum other_value = heap_getattr(other, column->attnum, description, &other_is_null);

		if (is_null != other_is_null ||
			(!is_null && !datum_image_eq(value, other_value, column->attbyval, column->attlen)))
			return false;
	}
	return true;
}

void
kluster_require_unchanged(KlusterModify *modify, CmdType operation, const char *condition, HeapTuple before)
{
	/* Only the values tell what the actions of a shard have changed. */
	HeapTuple now = before == NULL ? NULL : kluster_lock_stored_row(modify, condition);

	if (kluster_is_inner_change(modify, condition) ||
		(before != NULL && (now == NULL || !is_same_row(RelationGetDescr(modify->relation), before, now))))
		kluster_raise_triggered_change(operation);
}

void
kluster_raise_triggered_change(CmdType operation)
{
	ereport(
		ERROR,
		(errcode(ERRCODE_TRIGGERED_DATA_CHANGE_VIOLATION),
		 errmsg("tuple to be %s was already modified by an operation triggered by the current command",
				operation == CMD_DELETE	 ? "deleted"
				: operation == CMD_MERGE ? "updated or deleted"
										 : "updated"),
		 errhint(
			 "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.")));
}
