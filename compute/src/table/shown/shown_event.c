/*
 * shown_event.c: replaces "foreign table" in the results of the functions for event triggers.
 *
 * A dropped table is no longer in the catalogs, so the sharded ones are noted until the end of the transaction.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/memutils.h"

#include "base/sibling_column.h"
#include "table/shown/shown_event.h"

/* Numbers of the columns objid and object_type. */
#define OBJECT_ID 2
#define TYPE_OF_COMMAND 5
#define TYPE_OF_DROPPED_OBJECT 7

static List *dropped = NIL;

static void
forget_dropped(void *argument)
{
	dropped = NIL;
}

void
kluster_note_dropped_table(Oid relid)
{
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);

	if (dropped == NIL)
	{
		MemoryContextCallback *forget = palloc0(sizeof(*forget));

		forget->func = forget_dropped;
		MemoryContextRegisterResetCallback(TopTransactionContext, forget);
	}
	dropped = lappend_oid(dropped, relid);
	MemoryContextSwitchTo(caller);
}

bool
kluster_is_dropped_table(Oid relid)
{
	return list_member_oid(dropped, relid);
}

AttrNumber
kluster_object_type_column(const RangeTblEntry *entry)
{
	Node *source =
		entry->rtekind == RTE_FUNCTION ? linitial_node(RangeTblFunction, entry->functions)->funcexpr : NULL;

	if (source == NULL || !IsA(source, FuncExpr))
		return 0;
	if (castNode(FuncExpr, source)->funcid == F_PG_EVENT_TRIGGER_DDL_COMMANDS)
		return TYPE_OF_COMMAND;
	return castNode(FuncExpr, source)->funcid == F_PG_EVENT_TRIGGER_DROPPED_OBJECTS ? TYPE_OF_DROPPED_OBJECT
																					: 0;
}

static Const *
text_constant(const char *words)
{
	return makeConst(TEXTOID, -1, DEFAULT_COLLATION_OID, -1, CStringGetTextDatum(words), false, false);
}

static Const *
kind_constant(char kind)
{
	return makeConst(CHAROID, -1, InvalidOid, 1, CharGetDatum(kind), false, true);
}

static Expr *
call(Oid function, Oid type, List *arguments)
{
	return (Expr *) makeFuncExpr(function, type, arguments, InvalidOid, C_COLLATION_OID,
								 COERCE_EXPLICIT_CALL);
}

/* CASE WHEN shown_kind(objid, 'f') = 'r' THEN replace(object_type, 'foreign table', 'table') ELSE object_type END */
Node *
kluster_shown_object_type(Var *column, Oid kind_function)
{
	Var *object = kluster_sibling_oid(column, OBJECT_ID);
	Expr *kind = call(kind_function, CHAROID, list_make2(object, kind_constant(RELKIND_FOREIGN_TABLE)));
	CaseExpr *choice = makeNode(CaseExpr);
	CaseWhen *when = makeNode(CaseWhen);

	when->expr = call(F_CHAREQ, BOOLOID, list_make2(kind, kind_constant(RELKIND_RELATION)));
	when->result =
		call(F_REPLACE, TEXTOID,
			 list_make3(copyObject(column), text_constant("foreign table"), text_constant("table")));
	choice->casetype = TEXTOID;
	choice->casecollid = column->varcollid;
	choice->args = list_make1(when);
	choice->defresult = (Expr *) copyObject(column);
	return (Node *) choice;
}
