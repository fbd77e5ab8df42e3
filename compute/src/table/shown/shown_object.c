/*
 * shown_object.c: pg_identify_object() and pg_describe_object() call a sharded table a table.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_type.h"
#include "funcapi.h"
#include "parser/parse_func.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"

#include "table/shown/shown_list.h"
#include "table/shown/shown_object.h"
#include "table/table_shape.h"

static bool
names_sharded_table(FunctionCallInfo fcinfo)
{
	return PG_GETARG_OID(0) == RelationRelationId && kluster_is_sharded(PG_GETARG_OID(1));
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

	return !fcinfo->isnull && names_sharded_table(fcinfo) ? as_ordinary(words) : words;
}

PG_FUNCTION_INFO_V1(kluster_shown_identity);

Datum
kluster_shown_identity(PG_FUNCTION_ARGS)
{
	Datum row = pg_identify_object(fcinfo);
	TupleDesc columns;
	Datum values[4];
	bool nulls[4];

	if (!names_sharded_table(fcinfo))
		return row;
	for (int i = 0; i < lengthof(values); i++)
		values[i] = GetAttributeByNum(DatumGetHeapTupleHeader(row), (AttrNumber) (i + 1), &nulls[i]);
	values[0] = as_ordinary(values[0]);
	(void) get_call_result_type(fcinfo, NULL, &columns);
	return HeapTupleGetDatum(heap_form_tuple(BlessTupleDesc(columns), values, nulls));
}

bool
kluster_is_object_call(const Node *node)
{
	Oid function = IsA(node, FuncExpr) ? ((const FuncExpr *) node)->funcid : InvalidOid;

	return (function == F_PG_DESCRIBE_OBJECT || function == F_PG_IDENTIFY_OBJECT) && !kluster_shows_parts();
}

Node *
kluster_replace_object_call(FuncExpr *call)
{
	Oid types[] = {OIDOID, OIDOID, INT4OID};
	char *name = call->funcid == F_PG_DESCRIBE_OBJECT ? "shown_description" : "shown_identity";
	Oid function =
		LookupFuncName(list_make2(makeString("kluster"), makeString(name)), lengthof(types), types, true);

	/* A database without the extension has no sharded tables. */
	if (OidIsValid(function))
		call->funcid = function;
	return (Node *) call;
}
