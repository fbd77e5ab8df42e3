/*
 * ddl_restored.c: shard numbers in definitions that were restored from another cluster (see ddl_restored.h).
 */
#include "postgres.h"

#include <ctype.h>

#include "commands/defrem.h"
#include "nodes/parsenodes.h"

#include "definitions/log/ddl_restored.h"
#include "definitions/log/ddl_text.h"

/*
 * A number without a shard. It is used for tables whose shard was deleted before the backup; a later entry of
 * the log drops them.
 */
#define NO_SHARD PG_INT32_MAX

static const char *restored = NULL;

bool
kluster_is_restored(const KlusterLoggedEntry *entry)
{
	static const char beginning[] = "/*kluster " KLUSTER_RESTORED_SHARDS "=";

	return strncmp(entry->source, beginning, strlen(beginning)) == 0;
}

void
kluster_set_restored_shards(const char *numbers)
{
	restored = numbers;
}

uint32
kluster_restored_shard(uint32 shard)
{
	const char *pair = restored;

	if (restored == NULL || shard == 0)
		return shard;
	while (*pair != '\0')
	{
		char *end;
		unsigned long there = strtoul(pair, &end, 10);
		unsigned long here = *end == ':' ? strtoul(end + 1, &end, 10) : 0;

		if (here == 0 || (*end != ',' && *end != '\0'))
			elog(ERROR, "an entry of the log of definitions has the shards \"%s\"", restored);
		if (there == shard)
			return (uint32) here;
		pair = *end == ',' ? end + 1 : end;
	}
	return NO_SHARD;
}

/* The shard number in this cluster for a number in the text; 0 if the text is no number, like "all". */
static uint32
renumbered(const char *text)
{
	return isdigit((unsigned char) *text) ? kluster_restored_shard((uint32) strtoul(text, NULL, 10)) : 0;
}

static void
renumber_options(List *options)
{
	ListCell *cell;

	foreach(cell, options)
	{
		DefElem *option = lfirst_node(DefElem, cell);
		uint32 shard;

		if (option->defnamespace != NULL || strcmp(option->defname, "shard") != 0 || option->arg == NULL)
			continue;
		shard = renumbered(defGetString(option));
		if (shard != 0)
			option->arg = (Node *) makeString(psprintf("%u", shard));
	}
}

/* SET kluster.default_shard for a database, a role or a function. */
static void
renumber_setting(VariableSetStmt *setting)
{
	ListCell *cell;

	if (setting->name == NULL || pg_strcasecmp(setting->name, "kluster.default_shard") != 0)
		return;
	foreach(cell, setting->args)
	{
		A_Const *value = lfirst_node(A_Const, cell);
		uint32 shard = 0;

		if (IsA(&value->val, Integer))
			shard = kluster_restored_shard((uint32) intVal(&value->val));
		else if (IsA(&value->val, String))
			shard = renumbered(strVal(&value->val));
		value->val.ival.type = T_Integer;
		value->val.ival.ival = shard == NO_SHARD ? 0 : (int) shard;
	}
}

void
kluster_renumber_shards(Node *statement)
{
	ListCell *cell;

	if (restored == NULL)
		return;
	foreach(cell, kluster_set_clauses(statement))
		renumber_setting(lfirst(cell));
	switch (nodeTag(statement))
	{
		case T_CreateStmt:
			renumber_options(castNode(CreateStmt, statement)->options);
			break;
		case T_CreateForeignTableStmt:
			renumber_options(((CreateForeignTableStmt *) statement)->options);
			break;
		case T_CreateSchemaStmt:
			foreach(cell, castNode(CreateSchemaStmt, statement)->schemaElts)
				kluster_renumber_shards(lfirst(cell));
			break;
		case T_AlterTableStmt:
			/* A move of a table to another shard. */
			foreach(cell, castNode(AlterTableStmt, statement)->cmds)
				if (lfirst_node(AlterTableCmd, cell)->subtype == AT_GenericOptions ||
					lfirst_node(AlterTableCmd, cell)->subtype == AT_SetRelOptions)
					renumber_options(castNode(List, lfirst_node(AlterTableCmd, cell)->def));
			break;
		default:
			break;
	}
}
