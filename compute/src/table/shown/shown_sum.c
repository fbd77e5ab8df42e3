/*
 * shown_sum.c: sums of sizes and counters over the parts of a table (see shown_sum.h).
 */
#include "postgres.h"

#include "catalog/index.h"
#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "parser/parse_func.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "cluster/calls/replaced_calls.h"
#include "table/part.h"
#include "table/shown/shown_sum.h"

static bool
is_size(Oid function)
{
	return function == F_PG_RELATION_SIZE_REGCLASS || function == F_PG_RELATION_SIZE_REGCLASS_TEXT ||
		   function == F_PG_TABLE_SIZE || function == F_PG_INDEXES_SIZE ||
		   function == F_PG_TOTAL_RELATION_SIZE;
}

bool
kluster_is_summed(Oid function)
{
	return is_size(function) || function == F_PG_STAT_GET_LIVE_TUPLES ||
		   function == F_PG_STAT_GET_TUPLES_INSERTED || function == F_PG_STAT_GET_TUPLES_UPDATED ||
		   function == F_PG_STAT_GET_TUPLES_DELETED || function == F_PG_STAT_GET_MOD_SINCE_ANALYZE;
}

Node *
kluster_shown_sum(FuncExpr *call)
{
	Oid types[] = {OIDOID, OIDOID, TEXTOID};
	Oid sum = LookupFuncName(list_make2(makeString("kluster"), makeString("listed_sum")), lengthof(types),
							 types, true);
	Const *function =
		makeConst(OIDOID, -1, InvalidOid, sizeof(Oid), ObjectIdGetDatum(call->funcid), false, true);
	RelabelType *relation =
		makeRelabelType(linitial(call->args), OIDOID, -1, InvalidOid, COERCE_IMPLICIT_CAST);
	Node *fork = list_length(call->args) > 1
					 ? lsecond(call->args)
					 : makeConst(TEXTOID, -1, C_COLLATION_OID, -1, CStringGetTextDatum("main"), false, false);

	if (!OidIsValid(sum))
		return (Node *) call;
	return (Node *) makeFuncExpr(sum, INT8OID, list_make3(function, relation, fork), InvalidOid,
								 C_COLLATION_OID, COERCE_EXPLICIT_CALL);
}

/* Anybody can call listed_sum() with any function, so this checks it. */
static FmgrInfo *
summed_function(FmgrInfo *caller, Oid function)
{
	struct
	{
		Oid original;
		FmgrInfo called;
	} *known = caller->fn_extra;

	if (!kluster_is_summed(function))
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("function %u returns no size or counter of a table", function)));
	if (known == NULL)
		known = caller->fn_extra = MemoryContextAllocZero(caller->fn_mcxt, sizeof(*known));
	if (known->original != function)
	{
		kluster_check_replaced_call(&(FmgrInfo){.fn_oid = function});
		fmgr_info_cxt(is_size(function) ? kluster_namesake(function, "kluster") : function, &known->called,
					  caller->fn_mcxt);
		known->original = function;
	}
	return &known->called;
}

PG_FUNCTION_INFO_V1(kluster_listed_sum);

Datum
kluster_listed_sum(PG_FUNCTION_ARGS)
{
	LOCAL_FCINFO(call, 2);
	FmgrInfo *function = summed_function(fcinfo->flinfo, PG_GETARG_OID(0));
	Oid relid = PG_GETARG_OID(1);
	Oid table = get_rel_relkind(relid) == RELKIND_PARTITIONED_INDEX ? IndexGetRelation(relid, true) : relid;
	int64 sum = 0;
	ListCell *cell;

	InitFunctionCallInfoData(*call, function, function->fn_nargs, InvalidOid, NULL, NULL);
	call->args[1] = fcinfo->args[2];
	foreach(cell,
			kluster_is_distributed(table) ? find_inheritance_children(relid, NoLock) : list_make1_oid(relid))
	{
		Datum figure;

		call->args[0] = (NullableDatum){.value = ObjectIdGetDatum(lfirst_oid(cell))};
		figure = FunctionCallInvoke(call);
		if (call->isnull)
			PG_RETURN_NULL();
		sum += DatumGetInt64(figure);
	}
	PG_RETURN_INT64(sum);
}
