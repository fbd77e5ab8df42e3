/*
 * shown_index.c: functions of PostgreSQL that get the index of a sharded table.
 */
#include "postgres.h"

#include "catalog/index.h"
#include "catalog/pg_am.h"
#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "parser/parse_func.h"
#include "storage/block.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgrprotos.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "table/part.h"
#include "table/shown/dumped_table.h"
#include "table/shown/shown_index.h"
#include "table/shown/shown_list.h"
#include "table/table_shape.h"

static bool
is_sharded(Oid index)
{
	return get_rel_relkind(index) == RELKIND_PARTITIONED_INDEX &&
		   kluster_is_sharded(IndexGetRelation(index, true));
}

PG_FUNCTION_INFO_V1(kluster_shown_index);

/* Removes the word ONLY from the definition of an index. */
Datum
kluster_shown_index(PG_FUNCTION_ARGS)
{
	Oid index = PG_GETARG_OID(0);
	char *definition = text_to_cstring(PG_GETARG_TEXT_PP(1));
	const char *word = "ONLY ";
	char *before;
	char *found;

	if (!is_sharded(index) && !kluster_is_dumped_whole(IndexGetRelation(index, true)) &&
		(kluster_shows_parts() || !kluster_is_distributed(IndexGetRelation(index, true))))
		PG_RETURN_TEXT_P(cstring_to_text(definition));
	before = psprintf("INDEX %s ON ", quote_identifier(get_rel_name(index)));
	found = strstr(definition, psprintf("%s%s", before, word));
	if (found != NULL)
	{
		found += strlen(before);
		memmove(found, found + strlen(word), strlen(found + strlen(word)) + 1);
	}
	PG_RETURN_TEXT_P(cstring_to_text(definition));
}

static bool
is_at_shards(Oid index)
{
	return is_sharded(index) || kluster_is_distributed(IndexGetRelation(index, true));
}

/* As PostgreSQL checks the call; there is nothing to do afterwards. */
static void
check_maintenance(Oid index, Oid method, int64 block)
{
	HeapTuple tuple;
	bool has_method;

	if (block < 0 || block > InvalidBlockNumber)
		ereport(ERROR, (errcode(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE),
						errmsg("block number out of range: " INT64_FORMAT, block)));
	tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(index));
	has_method = HeapTupleIsValid(tuple) && ((Form_pg_class) GETSTRUCT(tuple))->relam == method;
	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	if (!has_method)
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("\"%s\" is not an index of method %s", get_rel_name(index),
							   method == BRIN_AM_OID ? "brin" : "gin")));
	if (!object_ownercheck(RelationRelationId, index, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_INDEX, get_rel_name(index));
}

PG_FUNCTION_INFO_V1(kluster_brin_summarize_new_values);

Datum
kluster_brin_summarize_new_values(PG_FUNCTION_ARGS)
{
	if (!is_at_shards(PG_GETARG_OID(0)))
		return DirectFunctionCall1(brin_summarize_new_values, PG_GETARG_DATUM(0));
	check_maintenance(PG_GETARG_OID(0), BRIN_AM_OID, 0);
	PG_RETURN_INT32(0);
}

PG_FUNCTION_INFO_V1(kluster_brin_summarize_range);

Datum
kluster_brin_summarize_range(PG_FUNCTION_ARGS)
{
	if (!is_at_shards(PG_GETARG_OID(0)))
		return DirectFunctionCall2(brin_summarize_range, PG_GETARG_DATUM(0), PG_GETARG_DATUM(1));
	check_maintenance(PG_GETARG_OID(0), BRIN_AM_OID, PG_GETARG_INT64(1));
	PG_RETURN_INT32(0);
}

PG_FUNCTION_INFO_V1(kluster_brin_desummarize_range);

Datum
kluster_brin_desummarize_range(PG_FUNCTION_ARGS)
{
	if (!is_at_shards(PG_GETARG_OID(0)))
		(void) OidFunctionCall2(F_BRIN_DESUMMARIZE_RANGE, PG_GETARG_DATUM(0), PG_GETARG_DATUM(1));
	else
		check_maintenance(PG_GETARG_OID(0), BRIN_AM_OID, PG_GETARG_INT64(1));
	PG_RETURN_VOID();
}

PG_FUNCTION_INFO_V1(kluster_gin_clean_pending_list);

Datum
kluster_gin_clean_pending_list(PG_FUNCTION_ARGS)
{
	if (!is_at_shards(PG_GETARG_OID(0)))
		return DirectFunctionCall1(gin_clean_pending_list, PG_GETARG_DATUM(0));
	check_maintenance(PG_GETARG_OID(0), GIN_AM_OID, 0);
	PG_RETURN_INT64(0);
}

/* Our function with the same arguments; NULL if the call is about something else. */
static const char *
name_of(Oid function)
{
	switch (function)
	{
		case F_BRIN_SUMMARIZE_NEW_VALUES:
			return "brin_summarize_new_values";
		case F_BRIN_SUMMARIZE_RANGE:
			return "brin_summarize_range";
		case F_BRIN_DESUMMARIZE_RANGE:
			return "brin_desummarize_range";
		case F_GIN_CLEAN_PENDING_LIST:
			return "gin_clean_pending_list";
		default:
			return NULL;
	}
}

static bool
shows_definition(Oid function)
{
	return function == F_PG_GET_INDEXDEF_OID || function == F_PG_GET_INDEXDEF_OID_INT4_BOOL;
}

bool
kluster_is_index_call(const Node *node)
{
	return IsA(node, FuncExpr) && (shows_definition(((const FuncExpr *) node)->funcid) ||
								   name_of(((const FuncExpr *) node)->funcid) != NULL);
}

/* In a database without the extension there is no such function, and there are no sharded tables. */
static Oid
find_function(const char *name, int count, Oid first, Oid second)
{
	Oid types[] = {first, second};

	return LookupFuncName(list_make2(makeString("kluster"), makeString(pstrdup(name))), count, types, true);
}

Node *
kluster_replace_index_call(FuncExpr *call)
{
	Oid function = shows_definition(call->funcid)
					   ? find_function("shown_index", 2, OIDOID, TEXTOID)
					   : find_function(name_of(call->funcid), list_length(call->args), REGCLASSOID, INT8OID);

	if (!OidIsValid(function))
		return (Node *) call;
	if (shows_definition(call->funcid))
		return (Node *) makeFuncExpr(function, TEXTOID, list_make2(copyObject(linitial(call->args)), call),
									 call->funccollid, call->funccollid, COERCE_EXPLICIT_CALL);
	call->funcid = function;
	return (Node *) call;
}
