/*
 * shown_object.c: pg_describe_object() and its siblings call a sharded table a table.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_type.h"
#include "funcapi.h"
#include "parser/parse_func.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"

#include "base/assertion.h"
#include "table/shown/shown_list.h"
#include "table/shown/shown_object.h"
#include "table/table_shape.h"

static bool
names_sharded_table(FunctionCallInfo fcinfo)
{
	return PG_GETARG_OID(0) == RelationRelationId && kluster_is_sharded(PG_GETARG_OID(1));
}

/* Such as a constraint, a default or a trigger. */
static bool
belongs_to_sharded_table(FunctionCallInfo fcinfo)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;
	bool found = false;

	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ, PG_GETARG_DATUM(0));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ, PG_GETARG_DATUM(1));
	scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, lengthof(keys), keys);
	while (!found && (row = systable_getnext(scan)) != NULL)
	{
		Form_pg_depend dependency = (Form_pg_depend) GETSTRUCT(row);

		found = dependency->refclassid == RelationRelationId && dependency->deptype != DEPENDENCY_NORMAL &&
				kluster_is_sharded(dependency->refobjid);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

static Datum
as_ordinary(Datum words)
{
	return DirectFunctionCall3Coll(replace_text, C_COLLATION_OID, words, CStringGetTextDatum("foreign table"),
								   CStringGetTextDatum("table"));
}

PG_FUNCTION_INFO_V1(kluster_shown_description);

Datum
kluster_shown_description(PG_FUNCTION_ARGS)
{
	Datum words = pg_describe_object(fcinfo);

	return !fcinfo->isnull && (names_sharded_table(fcinfo) || belongs_to_sharded_table(fcinfo))
			   ? as_ordinary(words)
			   : words;
}

/* The type is the first column. */
static Datum
with_shown_type(FunctionCallInfo fcinfo, Datum row)
{
	TupleDesc columns;
	Datum values[4] = {0};
	bool nulls[4];

	if (!names_sharded_table(fcinfo))
		return row;
	(void) get_call_result_type(fcinfo, NULL, &columns);
	KLUSTER_ASSERT(columns->natts <= lengthof(values));
	for (int i = 0; i < columns->natts; i++)
		values[i] = GetAttributeByNum(DatumGetHeapTupleHeader(row), (AttrNumber) (i + 1), &nulls[i]);
	values[0] = as_ordinary(values[0]);
	return HeapTupleGetDatum(heap_form_tuple(BlessTupleDesc(columns), values, nulls));
}

PG_FUNCTION_INFO_V1(kluster_shown_identity);

Datum
kluster_shown_identity(PG_FUNCTION_ARGS)
{
	return with_shown_type(fcinfo, pg_identify_object(fcinfo));
}

PG_FUNCTION_INFO_V1(kluster_shown_address);

Datum
kluster_shown_address(PG_FUNCTION_ARGS)
{
	return with_shown_type(fcinfo, pg_identify_object_as_address(fcinfo));
}

static bool
is_sharded_name(ArrayType *array)
{
	List *names = NIL;
	Datum *words;
	int count;

	if (array_contains_nulls(array))
		return false;
	deconstruct_array(array, TEXTOID, -1, false, TYPALIGN_INT, &words, NULL, &count);
	for (int i = 0; i < count; i++)
		names = lappend(names, makeString(TextDatumGetCString(words[i])));
	return names != NIL &&
		   kluster_is_sharded(RangeVarGetRelid(makeRangeVarFromNameList(names), NoLock, true));
}

PG_FUNCTION_INFO_V1(kluster_shown_object);

Datum
kluster_shown_object(PG_FUNCTION_ARGS)
{
	Datum type = PG_GETARG_DATUM(0);

	if (strcmp(TextDatumGetCString(type), "table") == 0 && is_sharded_name(PG_GETARG_ARRAYTYPE_P(1)))
		type = CStringGetTextDatum("foreign table");
	return OidFunctionCall3(F_PG_GET_OBJECT_ADDRESS, type, PG_GETARG_DATUM(1), PG_GETARG_DATUM(2));
}

/* NULL if the function stays. */
static char *
replacement_of(Oid function)
{
	switch (function)
	{
		case F_PG_DESCRIBE_OBJECT:
			return "shown_description";
		case F_PG_IDENTIFY_OBJECT:
			return "shown_identity";
		case F_PG_IDENTIFY_OBJECT_AS_ADDRESS:
			return "shown_address";
		case F_PG_GET_OBJECT_ADDRESS:
			return "shown_object";
		default:
			return NULL;
	}
}

bool
kluster_is_object_call(const Node *node)
{
	Oid function = IsA(node, FuncExpr) ? ((const FuncExpr *) node)->funcid : InvalidOid;

	return replacement_of(function) != NULL && !kluster_shows_parts();
}

Node *
kluster_replace_object_call(FuncExpr *call)
{

	Oid function = LookupFuncName(list_make2(makeString("kluster"), makeString(replacement_of(call->funcid))),
								  -1, NULL, true);

	/* A database without the extension has no sharded tables. */
	if (OidIsValid(function))
		call->funcid = function;
	return (Node *) call;
}
