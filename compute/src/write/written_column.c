/*
 * written_column.c: which MySQL columns are written for some columns of a table, and with which literals.
 */
#include "postgres.h"

#include "utils/rel.h"

#include "base/quote.h"
#include "index/virtual_key.h"
#include "table/keys/overflow.h"
#include "table/layer.h"
#include "table/layout/pack.h"
#include "write/written_column.h"

static KlusterWrittenColumn *
own_column(Relation relation, AttrNumber number)
{
	Form_pg_attribute attribute = TupleDescAttr(RelationGetDescr(relation), number - 1);
	KlusterWrittenColumn *column = palloc0(sizeof(KlusterWrittenColumn));
	KlusterType mapped;

	kluster_require_type(attribute->atttypid, attribute->atttypmod, NameStr(attribute->attname), &mapped);
	column->name = kluster_written_name(RelationGetRelid(relation), number);
	column->attribute = number;
	column->sources = bms_make_singleton(number);
	column->codec = kluster_column_codec(RelationGetRelid(relation), number);
	return column;
}

/* Adds the overflow of a column, if it has one. */
static List *
with_overflow(List *columns, const KlusterWrittenColumn *own, Relation relation)
{
	KlusterWrittenColumn *column;

	if (own->codec->longest == 0)
		return columns;
	column = palloc0(sizeof(KlusterWrittenColumn));
	column->name = kluster_overflow_name(RelationGetRelid(relation), own->attribute);
	column->sources = own->sources;
	column->codec = own->codec;
	return lappend(columns, column);
}

static List *
for_indexes(const List *index_columns, EState *estate)
{
	List *columns = NIL;
	const ListCell *cell;

	foreach(cell, kluster_without_virtual(index_columns))
	{
		const KlusterIndexColumn *stored = lfirst(cell);
		KlusterWrittenColumn *column = palloc0(sizeof(KlusterWrittenColumn));

		column->name = stored->name;
		column->sources = stored->definition->sources;
		column->writer = kluster_begin_index_writer(stored, estate);
		columns = lappend(columns, column);
	}
	return columns;
}

/* Puts the pack in the place of the packed columns. */
static List *
with_pack(List *columns, Relation relation, bool is_update)
{
	KlusterWrittenColumn pack = {.name = KLUSTER_PACK, .is_update = is_update};
	ListCell *cell;

	foreach(cell, columns)
	{
		KlusterWrittenColumn *column = lfirst(cell);

		if (column->attribute == 0 ||
			(kluster_column_layout(RelationGetRelid(relation), column->attribute) & KLUSTER_PACKED) == 0)
			continue;
		pack.packed = lappend(pack.packed, column);
		columns = foreach_delete_current(columns, cell);
	}
	pack.sources = kluster_stored_attributes(pack.packed);
	return pack.packed == NIL ? columns : lappend(columns, memcpy(palloc(sizeof(pack)), &pack, sizeof(pack)));
}

Bitmapset *
kluster_stored_attributes(const List *columns)
{
	Bitmapset *attributes = NULL;
	const ListCell *cell;

	foreach(cell, columns)
	{
		const KlusterWrittenColumn *column = lfirst(cell);

		if (column->attribute != 0 || column->packed != NIL)
			attributes = bms_add_members(attributes, column->sources);
	}
	return attributes;
}

List *
kluster_inserted_columns(Relation relation, EState *estate)
{
	List *columns = NIL;

	for (AttrNumber number = 1; number <= RelationGetDescr(relation)->natts; number++)
		if (!TupleDescAttr(RelationGetDescr(relation), number - 1)->attisdropped)
			columns = lappend(columns, own_column(relation, number));
	for (int i = 0, count = list_length(columns); i < count; i++)
		columns = with_overflow(columns, list_nth(columns, i), relation);
	return list_concat(with_pack(columns, relation, false),
					   for_indexes(kluster_index_columns(relation), estate));
}

List *
kluster_derived_columns(Relation relation, const Bitmapset *assigned, EState *estate)
{
	List *columns =
		assigned == NULL ? NIL : for_indexes(kluster_index_columns_on(relation, assigned), estate);

	for (int number = -1; (number = bms_next_member(assigned, number)) >= 0;)
		if (kluster_longest_value(RelationGetRelid(relation), (AttrNumber) number) > 0)
			columns = with_overflow(columns, own_column(relation, (AttrNumber) number), relation);
	return columns;
}

List *
kluster_updated_columns(Relation relation, const Bitmapset *assigned, EState *estate)
{
	List *columns = NIL;

	for (int number = -1; (number = bms_next_member(assigned, number)) >= 0;)
		columns = lappend(columns, own_column(relation, (AttrNumber) number));
	return list_concat(with_pack(columns, relation, true),
					   kluster_derived_columns(relation, assigned, estate));
}

static void
append_pack(StringInfo out, const KlusterWrittenColumn *pack, TupleTableSlot *row)
{
	KlusterPacking packing = {out, pack->is_update};
	StringInfo literal = makeStringInfo();
	const ListCell *cell;

	kluster_begin_packing(&packing, row->tts_tupleDescriptor->natts);
	foreach(cell, pack->packed)
	{
		resetStringInfo(literal);
		kluster_append_written(literal, lfirst(cell), row);
		kluster_add_to_pack(&packing, ((const KlusterWrittenColumn *) lfirst(cell))->attribute,
							literal->data);
	}
	kluster_end_packing(&packing);
}

void
kluster_append_written(StringInfo out, const KlusterWrittenColumn *column, TupleTableSlot *row)
{
	bool is_null;
	Datum value;

	if (column->packed != NIL)
	{
		append_pack(out, column, row);
		return;
	}
	if (column->writer != NULL)
	{
		kluster_append_index_entry(out, column->writer, row);
		return;
	}
	value =
		slot_getattr(row, column->attribute != 0 ? column->attribute : bms_singleton_member(column->sources),
					 &is_null);
	if (is_null)
		appendStringInfoString(out, "NULL");
	else if (column->attribute == 0)
		kluster_append_overflow(out, column->codec, value);
	else
		kluster_append_value(out, column->codec, value);
}

void
kluster_append_assignment(StringInfo out, const KlusterWrittenColumn *column, TupleTableSlot *row)
{
	kluster_append_identifier(out, column->name);
	appendStringInfoString(out, " = ");
	kluster_append_written(out, column, row);
	kluster_end_assignment(out, column->name);
}
