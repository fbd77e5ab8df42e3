/*
 * extended.c: the data of CREATE STATISTICS (see extended.h).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "catalog/indexing.h"
#include "catalog/pg_statistic.h"
#include "catalog/pg_statistic_ext.h"
#include "catalog/pg_statistic_ext_data.h"
#include "libpq/pqformat.h"
#include "nodes/nodeFuncs.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "definitions/statistics/extended.h"
#include "definitions/statistics/statistic_row.h"

static const int binary_columns[] = {Anum_pg_statistic_ext_data_stxdndistinct,
									 Anum_pg_statistic_ext_data_stxddependencies,
									 Anum_pg_statistic_ext_data_stxdmcv};

/* Returns the types of its columns and expressions. `numbers` gets those of the columns. */
static List *
types_of(Relation table, Oid object, List **numbers)
{
	HeapTuple row = SearchSysCache1(STATEXTOID, ObjectIdGetDatum(object));
	const int2vector *keys;
	Datum expressions;
	bool has_none;
	List *types = NIL;
	ListCell *cell;

	if (!HeapTupleIsValid(row))
		elog(ERROR, "there is no statistics object %u", object);
	keys = &((Form_pg_statistic_ext) GETSTRUCT(row))->stxkeys;
	*numbers = NIL;
	for (int i = 0; i < keys->dim1; i++)
	{
		*numbers = lappend_int(*numbers, keys->values[i]);
		types = lappend_oid(types, get_atttype(RelationGetRelid(table), keys->values[i]));
	}
	expressions = SysCacheGetAttr(STATEXTOID, row, Anum_pg_statistic_ext_stxexprs, &has_none);
	foreach(cell, has_none ? NIL : (List *) stringToNode(TextDatumGetCString(expressions)))
		types = lappend_oid(types, exprType(lfirst(cell)));
	ReleaseSysCache(row);
	return types;
}

char *
kluster_extended_subject(Relation table, Oid object)
{
	List *numbers;
	StringInfoData subject;
	ListCell *cell;

	initStringInfo(&subject);
	appendStringInfo(&subject, "%s %s", PG_MAJORVERSION,
					 TextDatumGetCString(
						 OidFunctionCall1(F_PG_GET_STATISTICSOBJDEF, ObjectIdGetDatum(object))));
	foreach(cell, types_of(table, object, &numbers))
		appendStringInfo(&subject, " %s", format_type_be_qualified(lfirst_oid(cell)));
	foreach(cell, numbers)
		appendStringInfo(&subject, " %d", lfirst_int(cell));
	return subject.data;
}

static bool
has_builtin_types(Relation table, Oid object)
{
	List *numbers;
	ListCell *cell;

	foreach(cell, types_of(table, object, &numbers))
		if (lfirst_oid(cell) >= FirstGenbkiObjectId)
			return false;
	return true;
}

static void
put_expressions(StringInfo out, HeapTuple data)
{
	Relation catalog = table_open(StatisticRelationId, AccessShareLock);
	bool is_null;
	Datum array = SysCacheGetAttr(STATEXTDATASTXOID, data, Anum_pg_statistic_ext_data_stxdexpr, &is_null);
	Datum *rows = NULL;
	bool *nulls = NULL;
	int count = 0;

	if (!is_null)
		deconstruct_array(DatumGetArrayTypeP(array), catalog->rd_rel->reltype, -1, false, TYPALIGN_DOUBLE,
						  &rows, &nulls, &count);
	for (int i = 0; i < count; i++)
	{
		HeapTupleData row = {0};

		pq_sendbyte(out, nulls[i]);
		if (nulls[i])
			continue;
		row.t_data = DatumGetHeapTupleHeader(rows[i]);
		row.t_len = HeapTupleHeaderGetDatumLength(row.t_data);
		kluster_put_statistic(out, catalog, &row, true);
	}
	table_close(catalog, AccessShareLock);
}

/* They take the rest of the input. */
static Datum
get_expressions(StringInfo in, Oid owner, bool *has_none)
{
	Relation catalog = table_open(StatisticRelationId, AccessShareLock);
	ArrayBuildState *rows = NULL;

	while (in->cursor < in->len)
	{
		bool is_null = pq_getmsgbyte(in) != 0;
		Datum row = is_null ? (Datum) 0
							: heap_copy_tuple_as_datum(kluster_get_statistic(in, catalog, InvalidOid,
																			 InvalidAttrNumber, owner),
													   RelationGetDescr(catalog));

		rows = accumArrayResult(rows, row, is_null, catalog->rd_rel->reltype, CurrentMemoryContext);
	}
	table_close(catalog, AccessShareLock);
	*has_none = rows == NULL;
	return *has_none ? (Datum) 0 : makeArrayResult(rows, CurrentMemoryContext);
}

bool
kluster_put_extended(StringInfo out, Relation table, Oid object, bool is_inherited)
{
	HeapTuple data = SearchSysCache2(STATEXTDATASTXOID, ObjectIdGetDatum(object), BoolGetDatum(is_inherited));

	if (!HeapTupleIsValid(data))
		return false;
	pq_sendbyte(out, is_inherited);
	for (size_t i = 0; i < lengthof(binary_columns); i++)
	{
		bool is_null;
		Datum value = SysCacheGetAttr(STATEXTDATASTXOID, data, binary_columns[i], &is_null);
		bool is_left_out = is_null || (binary_columns[i] == Anum_pg_statistic_ext_data_stxdmcv &&
									   !has_builtin_types(table, object));
		const bytea *bytes = is_left_out ? NULL : DatumGetByteaPP(value);

		kluster_put_bytes(out, is_left_out ? "" : VARDATA_ANY(bytes),
						  is_left_out ? 0 : (int) VARSIZE_ANY_EXHDR(bytes));
	}
	put_expressions(out, data);
	ReleaseSysCache(data);
	return true;
}

void
kluster_get_extended(StringInfo in, Relation table, Oid object)
{
	Relation catalog = table_open(StatisticExtDataRelationId, RowExclusiveLock);
	Datum is_inherited = BoolGetDatum(pq_getmsgbyte(in) != 0);
	HeapTuple former = SearchSysCacheCopy2(STATEXTDATASTXOID, ObjectIdGetDatum(object), is_inherited);
	Datum values[Natts_pg_statistic_ext_data] = {0};
	bool nulls[Natts_pg_statistic_ext_data] = {0};
	HeapTuple row;

	values[Anum_pg_statistic_ext_data_stxoid - 1] = ObjectIdGetDatum(object);
	values[Anum_pg_statistic_ext_data_stxdinherit - 1] = is_inherited;
	for (size_t i = 0; i < lengthof(binary_columns); i++)
	{
		StringInfo bytes = kluster_get_bytes(in);

		values[binary_columns[i] - 1] = PointerGetDatum(cstring_to_text_with_len(bytes->data, bytes->len));
		nulls[binary_columns[i] - 1] = bytes->len == 0;
	}
	values[Anum_pg_statistic_ext_data_stxdexpr - 1] =
		get_expressions(in, table->rd_rel->relowner, &nulls[Anum_pg_statistic_ext_data_stxdexpr - 1]);
	row = heap_form_tuple(RelationGetDescr(catalog), values, nulls);
	if (HeapTupleIsValid(former))
		CatalogTupleUpdate(catalog, &former->t_self, row);
	else
		CatalogTupleInsert(catalog, row);
	table_close(catalog, RowExclusiveLock);
}
