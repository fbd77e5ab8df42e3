/*
 * test_mode.c: distributes every new table.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "commands/extension.h"
#include "nodes/makefuncs.h"
#include "parser/parse_type.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "base/ddl_settings.h"
#include "definitions/distribution/hash_key.h"
#include "definitions/distribution/test_mode.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"

static bool
is_one_shard(DefElem *parameter)
{
	return strcmp(parameter->defname, "shard") == 0 && parameter->arg != NULL &&
		   strcmp(defGetString(parameter), "all") != 0;
}

static bool
is_ordinary(const CreateStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->options)
	{
		DefElem *parameter = lfirst(cell);

		if (strcmp(parameter->defname, "distribute_by") == 0 ||
			strcmp(parameter->defname, "partitions") == 0 ||
			(strcmp(parameter->defname, "shard") == 0 && !is_one_shard(parameter)))
			return false;
	}
	return statement->partspec == NULL && statement->inhRelations == NIL && statement->ofTypename == NULL &&
		   strcmp(get_namespace_name(RangeVarGetCreationNamespace(statement->relation)), "kluster") != 0;
}

static bool
fits(const ColumnDef *column)
{
	bool is_serial =
		column->typeName->names != NIL && strstr(strVal(llast(column->typeName->names)), "serial");
	Oid type = LookupTypeNameOid(NULL, column->typeName, true);
	ListCell *cell;

	foreach(cell, column->constraints)
		if (lfirst_node(Constraint, cell)->contype == CONSTR_GENERATED)
			return false;
	return OidIsValid(type) ? get_typisdefined(type) && kluster_can_distribute_by(type) : is_serial;
}

static const char *
choose(const CreateStmt *statement)
{
	const char *chosen = NULL;
	ListCell *cell;

	foreach(cell, statement->tableElts)
		if (IsA(lfirst(cell), ColumnDef) && (chosen == NULL || kluster_test_key == KLUSTER_LAST_COLUMN) &&
			fits(lfirst(cell)))
			chosen = lfirst_node(ColumnDef, cell)->colname;
	return chosen;
}

void
kluster_distribute_for_tests(CreateStmt *statement)
{
	const char *decision = psprintf("test key of %s: ", quote_identifier(statement->relation->relname));
	const char *key = kluster_replaying() ? kluster_decision_after(decision) : NULL;
	ListCell *cell;

	/* The log has CREATE TABLE AS as a statement with PARTITION BY. */
	if ((key == NULL && (kluster_test_key == KLUSTER_NO_TEST_KEY || kluster_replaying())) ||
		kluster_loads_snapshot() || creating_extension || !is_ordinary(statement))
		return;
	if (key == NULL && (key = choose(statement)) != NULL)
		kluster_decide(psprintf("%s%s", decision, key));
	if (key == NULL)
		return;
	foreach(cell, statement->options)
		if (is_one_shard(lfirst(cell)))
			statement->options = foreach_delete_current(statement->options, cell);
	statement->options =
		lappend(statement->options,
				makeDefElem("distribute_by", (Node *) makeString(pstrdup(quote_identifier(key))), -1));
}
