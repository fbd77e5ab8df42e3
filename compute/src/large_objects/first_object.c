/*
 * first_object.c: foresees the first large object of a database (see first_object.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_proc.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/catcache.h"
#include "utils/fmgroids.h"
#include "utils/syscache.h"

#include "definitions/log/ddl_applied.h"
#include "definitions/statements/ddl_hook.h"
#include "large_objects/first_object.h"
#include "large_objects/object_tables.h"
#include "write/modify.h"

static bool has_planned_creation = false;

static bool
begins_word(const char *source, const char *beginning)
{
	for (const char *at = source; (at = strcasestr(at, beginning)) != NULL; at++)
		if (at == source || (!isalnum((unsigned char) at[-1]) && at[-1] != '_'))
			return true;
	return false;
}

static bool
names_creation(const char *source)
{
	return begins_word(source, "lo_from_bytea") || begins_word(source, "lo_creat");
}

static bool
names_creating_function(Node *node, void *argument)
{
	bool found = false;

	if (node == NULL)
		return false;
	if (IsA(node, FuncCall))
	{
		CatCList *namesakes =
			SearchSysCacheList1(PROCNAMEARGSNSP,
								CStringGetDatum(strVal(llast(castNode(FuncCall, node)->funcname))));
		bool is_null;

		for (int i = 0; i < namesakes->n_members; i++)
			found |= names_creation(TextDatumGetCString(
				SysCacheGetAttr(PROCOID, &namesakes->members[i]->tuple, Anum_pg_proc_prosrc, &is_null)));
		ReleaseSysCacheList(namesakes);
	}
	return found || raw_expression_tree_walker(node, names_creating_function, argument);
}

/* The expressions of ALTER COLUMN ... TYPE ... USING. */
static Node *
conversions_of(Node *statement)
{
	List *expressions = NIL;
	ListCell *cell;

	foreach(cell, IsA(statement, AlterTableStmt) ? castNode(AlterTableStmt, statement)->cmds : NIL)
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_AlterColumnType)
			expressions =
				lappend(expressions, castNode(ColumnDef, lfirst_node(AlterTableCmd, cell)->def)->raw_default);
	return (Node *) expressions;
}

static void
provide(void)
{
	if (!kluster_is_defining() && !XactReadOnly && !kluster_loads_snapshot() && kluster_shares_objects())
		kluster_provide_object_tables();
}

static bool
may_create_objects(Node *statement, const char *source)
{
	if (IsA(statement, CreateTrigStmt))
		return names_creating_function((Node *) makeFuncCall(castNode(CreateTrigStmt, statement)->funcname,
															 NIL, COERCE_EXPLICIT_CALL, -1),
									   NULL);
	return (IsA(statement, AlterTableStmt) || IsA(statement, CreateTableAsStmt)) && source != NULL &&
		   (names_creation(source) || names_creating_function(conversions_of(statement), NULL));
}

void
kluster_provide_for_definition(Node *statement, const char *source)
{
	if (!kluster_is_defining() && may_create_objects(statement, source))
		provide();
}

void
kluster_note_planned_call(Oid function)
{
	has_planned_creation |= function == F_LO_CREAT || function == F_LO_CREATE || function == F_LO_FROM_BYTEA;
}

void
kluster_provide_for_query(const PlannedStmt *planned)
{
	if (!has_planned_creation)
		return;
	has_planned_creation = false;
	if ((planned->commandType != CMD_SELECT || planned->hasModifyingCTE) && !kluster_is_changing_rows())
		provide();
}
