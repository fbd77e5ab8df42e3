/*
 * replaced_triggers.c: knows these functions by their names in C (see replaced_triggers.h).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "utils/builtins.h"
#include "utils/syscache.h"

#include "cluster/notify/change_trigger.h"
#include "large_objects/object_trigger.h"
#include "replaced_triggers.h"

PGFunction
kluster_replacement_of(Oid function)
{
	HeapTuple row = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	const char *symbol = "";
	bool is_null;

	if (!HeapTupleIsValid(row))
		return NULL;
	if (((Form_pg_proc) GETSTRUCT(row))->prolang == ClanguageId &&
		((Form_pg_proc) GETSTRUCT(row))->prorettype == TRIGGEROID)
		symbol = TextDatumGetCString(SysCacheGetAttr(PROCOID, row, Anum_pg_proc_prosrc, &is_null));
	ReleaseSysCache(row);
	if (strcmp(symbol, "lo_manage") == 0)
		return kluster_object_trigger;
	return strcmp(symbol, "triggered_change_notification") == 0 ? kluster_change_trigger : NULL;
}
