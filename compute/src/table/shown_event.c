/*
 * shown_event.c: replaces "foreign table" in the results of the functions for event triggers.
 *
 * A dropped table is no longer in the catalogs, so its server is unknown. The words are therefore replaced only in
 * databases without other foreign servers. PostgreSQL makes all plans again when a server is created.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_foreign_server.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"

#include "table/shown_event.h"
#include "table/table_shape.h"

#define TYPE_OF_COMMAND 5
#define TYPE_OF_DROPPED_OBJECT 7

AttrNumber
kluster_object_type_column(const RangeTblEntry *entry)
{
	Node *call =
		entry->rtekind == RTE_FUNCTION ? linitial_node(RangeTblFunction, entry->functions)->funcexpr : NULL;

	if (call == NULL || !IsA(call, FuncExpr))
		return 0;
	if (castNode(FuncExpr, call)->funcid == F_PG_EVENT_TRIGGER_DDL_COMMANDS)
		return TYPE_OF_COMMAND;
	return castNode(FuncExpr, call)->funcid == F_PG_EVENT_TRIGGER_DROPPED_OBJECTS ? TYPE_OF_DROPPED_OBJECT
																				  : 0;
}

static bool
has_other_servers(void)
{
	Relation catalog = table_open(ForeignServerRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	HeapTuple tuple;
	bool found = false;

	while (!found && HeapTupleIsValid(tuple = systable_getnext(scan)))
		found = strcmp(NameStr(((Form_pg_foreign_server) GETSTRUCT(tuple))->srvname), KLUSTER_SERVER) != 0;
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

static Const *
text_constant(const char *words)
{
	return makeConst(TEXTOID, -1, DEFAULT_COLLATION_OID, -1, CStringGetTextDatum(words), false, false);
}

Node *
kluster_shown_object_type(Var *column)
{
	Var *real = copyObject(column);

	if (has_other_servers())
		return (Node *) real;
	return (Node *) makeFuncExpr(F_REPLACE, TEXTOID,
								 list_make3(real, text_constant("foreign table"), text_constant("table")),
								 column->varcollid, C_COLLATION_OID, COERCE_EXPLICIT_CALL);
}
