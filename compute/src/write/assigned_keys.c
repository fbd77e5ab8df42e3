/* assigned_keys.c: the columns of foreign keys in an UPDATE of one row that the shard computes. */
#include "postgres.h"

#include "executor/executor.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "constraints/reference_log.h"
#include "read/deparse.h"
#include "read/snapshot_rows.h"
#include "table/keys/overflow.h"
#include "table/layer.h"
#include "table/table_connection.h"
#include "table/table_keys.h"
#include "write/assigned_keys.h"
#include "write/sending/change_text.h"

const char *
kluster_keeping_keys(const KlusterAssignedKeys *keys, const char *sql)
{
	Oid relid = RelationGetRelid(keys->relation);
	const KlusterChangeText *text = kluster_read_change(sql);

	for (int column = -1; (column = bms_next_member(keys->assigned, column)) >= 0;)
		sql = psprintf("%s AND %s %s %s", sql,
					   kluster_identifier(kluster_column_name(relid, (AttrNumber) column)),
					   keys->values->tts_isnull[column - 1] ? "<=>" : "=",
					   kluster_assigned_value(text, kluster_written_name(relid, (AttrNumber) column)));
	return sql;
}

static KlusterResult *
read_columns(const KlusterChange *change, const Bitmapset *columns)
{
	const char *from = kluster_read_change(change->sql)->rows;
	KlusterRows rows = kluster_rows_in(change->relation, from);
	StringInfoData sql;

	initStringInfo(&sql);
	for (int column = -1; (column = bms_next_member(columns, column)) >= 0;)
	{
		appendStringInfoString(&sql, sql.len == 0 ? "" : ", ");
		kluster_append_whole_column(&sql, change->relation, (AttrNumber) column, rows.alias);
	}
	return kluster_query(kluster_connection_for(change->relation, rows.shard, KLUSTER_WRITE),
						 psprintf("SELECT %s FROM %s FOR UPDATE", sql.data, from));
}

static void
log_row(const KlusterAssignedKeys *keys, const List *logs, const Bitmapset *columns, char **values,
		const unsigned long *lengths)
{
	TupleTableSlot *row = MakeSingleTupleTableSlot(RelationGetDescr(keys->relation), &TTSOpsVirtual);
	HeapTuple before;

	ExecStoreAllNullTuple(row);
	for (int column = -1, i = 0; (column = bms_next_member(columns, column)) >= 0; i++)
	{
		row->tts_isnull[column - 1] = values[i] == NULL;
		if (values[i] != NULL)
			row->tts_values[column - 1] =
				kluster_read_value(kluster_column_codec(RelationGetRelid(keys->relation),
														(AttrNumber) column),
								   values[i], lengths[i]);
	}
	before = ExecCopySlotHeapTuple(row);
	for (int column = -1; (column = bms_next_member(keys->assigned, column)) >= 0;)
		row->tts_values[column - 1] = slot_getattr(keys->values, column, &row->tts_isnull[column - 1]);
	kluster_log_change(logs, before, row);
	ExecDropSingleTupleTableSlot(row);
}

void
kluster_log_assigned_keys(const KlusterAssignedKeys *keys, KlusterChange *change)
{
	const Bitmapset *columns = kluster_foreign_key_columns(change->relation);
	KlusterResult *result = read_columns(change, columns);
	char **values;
	unsigned long *lengths;

	change->references = kluster_begin_references(change->estate, keys->relation);
	change->rows = 0;
	for (; kluster_fetch(result, &values, &lengths); change->rows++)
		log_row(keys, change->references, columns, values, lengths);
	kluster_close(result);
}
