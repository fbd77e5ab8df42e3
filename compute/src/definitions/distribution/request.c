/*
 * request.c: what a statement says about the distribution of its table.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "commands/defrem.h"
#include "nodes/makefuncs.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/varlena.h"

#include "base/ddl_settings.h"
#include "definitions/distribution/request.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_store.h"
#include "definitions/replay/concurrent_ddl.h"
#include "table/part.h"
#include "table/shown/dumped_table.h"
#include "table/table_shape.h"

#define KEY "distribute_by"
#define COUNT "partitions"

/* Earlier versions have ignored unknown parameters of ALTER TABLE, and logged the statement. */
#define DECISION "distributed"

static bool
is_named(const DefElem *parameter, const char *name)
{
	return parameter->defnamespace == NULL && strcmp(parameter->defname, name) == 0;
}

static DefElem *
find(const List *parameters, const char *name)
{
	DefElem *found = NULL;
	const ListCell *cell;

	foreach(cell, parameters)
	{
		if (!is_named(lfirst_node(DefElem, cell), name))
			continue;
		if (found != NULL)
			ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
							errmsg("parameter \"%s\" specified more than once", name)));
		found = lfirst(cell);
	}
	return found;
}

static bool
has_own_parameter(const List *parameters)
{
	const ListCell *cell;

	foreach(cell, parameters)
		if (is_named(lfirst_node(DefElem, cell), KEY) || is_named(lfirst_node(DefElem, cell), COUNT))
			return true;
	return false;
}

/* NIL if the value is no name and no list of names. */
static List *
names_in(const Node *value)
{
	List *names = NIL;
	List *words;
	ListCell *cell;

	/* The grammar reads a name as a type, and qualifies those that are keywords, such as time. */
	if (value != NULL && IsA(value, TypeName))
	{
		const TypeName *type = (const TypeName *) value;
		bool is_name =
			list_length(type->names) == 1 || strcmp(strVal(linitial(type->names)), "pg_catalog") == 0;

		return is_name && type->typmods == NIL && type->arrayBounds == NIL && !type->pct_type
				   ? list_make1(llast(type->names))
				   : NIL;
	}
	if (value == NULL || !IsA(value, String) ||
		!SplitIdentifierString(pstrdup(((const String *) value)->sval), ',', &words))
		return NIL;
	foreach(cell, words)
		names = lappend(names, makeString(lfirst(cell)));
	return names;
}

static List *
read_columns(const DefElem *parameter)
{
	List *names = names_in(parameter->arg);

	if (names == NIL || list_length(names) > PARTITION_MAX_KEYS ||
		list_length(list_union(NIL, names)) < list_length(names))
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg(KEY " must name a column, or up to %d different columns", PARTITION_MAX_KEYS),
						errhint("Write " KEY " = customer_id, or " KEY " = 'region, customer_id'.")));
	return names;
}

static int
read_count(DefElem *parameter)
{
	char *text = parameter == NULL || parameter->arg == NULL ? "" : defGetString(parameter);
	char *end;
	long count = strtol(text, &end, 10);

	if (parameter == NULL)
		return kluster_partitions;
	if (*end != '\0' || count < 1 || count > KLUSTER_MOST_PARTITIONS)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg(COUNT " must be a whole number from 1 to %d, not \"%s\"",
							   KLUSTER_MOST_PARTITIONS, text),
						errhint("Leave it out to get kluster.partitions, which is %d.", kluster_partitions)));
	return (int) count;
}

static void
require_current_nodes(const char *table)
{
	if (!kluster_replaying() && kluster_store_has_nodes_before(5))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("cannot distribute table \"%s\" yet", table),
						errdetail("A compute node of the cluster has an extension before 1.5."),
						errhint("Update and restart all compute nodes first.")));
}

static KlusterDistribution *
read_parameters(const char *table, const List *parameters)
{
	KlusterDistribution *distribution = palloc0(sizeof(KlusterDistribution));
	const DefElem *key = find(parameters, KEY);

	if (find(parameters, "shard") != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("table \"%s\" cannot have both shard and %s", table, key != NULL ? KEY : COUNT),
				 errdetail("The partitions of a distributed table are spread over all shards."),
				 errhint("Leave one of the two parameters out.")));
	distribution->columns = key == NULL ? NIL : read_columns(key);
	distribution->partitions = read_count(find(parameters, COUNT));
	return distribution;
}

/* From the parser, because the strategy has another form in some versions of PostgreSQL. */
static PartitionSpec *
hash_of(const List *columns)
{
	RawStmt *example = linitial_node(RawStmt, pg_parse_query("CREATE TABLE t () PARTITION BY HASH (k)"));
	PartitionSpec *key = castNode(CreateStmt, example->stmt)->partspec;
	const ListCell *cell;

	key->location = -1;
	key->partParams = NIL;
	foreach(cell, columns)
	{
		PartitionElem *part = makeNode(PartitionElem);

		part->name = strVal(lfirst(cell));
		part->location = -1;
		key->partParams = lappend(key->partParams, part);
	}
	return key;
}

static bool
is_hash(const PartitionSpec *key)
{
	PartitionSpec *hash = hash_of(NIL);

	hash->partParams = key->partParams;
	return equal(key, hash);
}

/* The position of the column in the key; 0 if the text before its type is not that comment. */
static int
dumped_position(const ColumnDef *column, const char *source, int *partitions)
{
	const char *before;
	const char *start;
	int position = 0;
	int length = 0;

	if (column->typeName == NULL || column->location < 0 || column->typeName->location <= column->location)
		return 0;
	before = pnstrdup(source + column->location, column->typeName->location - column->location);
	for (const char *next = start = before; (next = strstr(next, "/*")) != NULL; next++)
		start = next;
	return sscanf(start, KLUSTER_DUMPED_KEY "%n", &position, partitions, &length) == 2 && length > 0 &&
				   start[length] == '\0'
			   ? position
			   : 0;
}

void
kluster_read_dumped_distribution(CreateStmt *statement, const char *source)
{
	const char *names[PARTITION_MAX_KEYS] = {NULL};
	int partitions = 0;
	StringInfoData key;
	ListCell *cell;

	if (statement->partspec != NULL || has_own_parameter(statement->options) || source == NULL)
		return;
	foreach(cell, statement->tableElts)
	{
		int position = IsA(lfirst(cell), ColumnDef) ? dumped_position(lfirst(cell), source, &partitions) : 0;

		if (position >= 1 && position <= PARTITION_MAX_KEYS)
			names[position - 1] = lfirst_node(ColumnDef, cell)->colname;
	}
	if (names[0] == NULL || !kluster_follows_new_rule("dumped key", true))
		return;
	initStringInfo(&key);
	for (int i = 0; i < PARTITION_MAX_KEYS && names[i] != NULL; i++)
		appendStringInfo(&key, "%s%s", i == 0 ? "" : ",", quote_identifier(names[i]));
	statement->options = lappend(statement->options, makeDefElem(KEY, (Node *) makeString(key.data), -1));
	statement->options =
		lappend(statement->options, makeDefElem(COUNT, (Node *) makeInteger(partitions), -1));
}

KlusterDistribution *
kluster_take_distribution(CreateStmt *statement)
{
	const char *table = statement->relation->relname;
	KlusterDistribution *distribution;
	ListCell *cell;

	if (!has_own_parameter(statement->options))
		return NULL;
	distribution = read_parameters(table, statement->options);
	if (distribution->columns != NIL && statement->partspec != NULL)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("table \"%s\" cannot have both PARTITION BY and " KEY, table),
						errdetail(KEY " means PARTITION BY HASH, together with all partitions."),
						errhint("Leave one of the two out. Each partition can have its own " KEY ".")));
	if (distribution->columns == NIL && (statement->partspec == NULL || !is_hash(statement->partspec)))
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("table \"%s\" has the parameter " COUNT ", but no key to hash", table),
						errhint("Add " KEY " = column, or write PARTITION BY HASH.")));
	require_current_nodes(table);
	if (statement->partspec == NULL)
		statement->partspec = hash_of(distribution->columns);
	foreach(cell, statement->options)
		if (is_named(lfirst(cell), KEY) || is_named(lfirst(cell), COUNT))
			statement->options = foreach_delete_current(statement->options, cell);
	return distribution;
}

static List *
parameters_of(const AlterTableCmd *command)
{
	return command->subtype == AT_SetRelOptions || command->subtype == AT_ResetRelOptions
			   ? castNode(List, command->def)
			   : NIL;
}

static bool
names_own_parameter(const AlterTableStmt *statement)
{
	const ListCell *cell;

	foreach(cell, statement->cmds)
		if (has_own_parameter(parameters_of(lfirst_node(AlterTableCmd, cell))))
			return true;
	return false;
}

/* For a table that the user has partitioned, `shard = all` only concerns new partitions (ddl_move.h). */
static bool
mirrors_table(const AlterTableStmt *statement)
{
	const AlterTableCmd *command = list_length(statement->cmds) == 1 ? linitial(statement->cmds) : NULL;
	DefElem *parameter;
	Oid relid;

	if (command == NULL || command->subtype != AT_SetRelOptions || list_length(parameters_of(command)) != 1)
		return false;
	parameter = linitial(parameters_of(command));
	if (!is_named(parameter, "shard") || parameter->arg == NULL ||
		strcmp(defGetString(parameter), "all") != 0)
		return false;
	relid = RangeVarGetRelid(statement->relation, NoLock, true);
	return kluster_is_sharded(relid) || (kluster_is_distributed(relid) && !get_rel_relispartition(relid));
}

bool
kluster_asks_for_distribution(const AlterTableStmt *statement)
{
	return (!kluster_replaying() || kluster_is_decided(DECISION)) &&
		   (names_own_parameter(statement) || mirrors_table(statement));
}

static KlusterDistribution *
read_reset(Oid relid, const List *parameters)
{
	if (find(parameters, KEY) == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot reset the number of partitions of table \"%s\"", get_rel_name(relid)),
				 errhint("Use SET (" COUNT " = ...), or RESET (" KEY ") for a table without partitions.")));
	if (!kluster_is_distributed(relid))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("cannot reset the distribution of table \"%s\"", get_rel_name(relid)),
						errdetail("It has no partitions that " KEY " has made.")));
	return palloc0(sizeof(KlusterDistribution));
}

static KlusterDistribution *
read_alteration(Oid relid, const AlterTableStmt *statement)
{
	const char *table = statement->relation->relname;
	const AlterTableCmd *command = linitial_node(AlterTableCmd, statement->cmds);
	const List *parameters = parameters_of(command);
	KlusterDistribution *distribution =
		read_parameters(table, command->subtype == AT_SetRelOptions ? parameters : NIL);

	if (list_length(statement->cmds) > 1 ||
		list_length(parameters) > (find(parameters, KEY) != NULL) + (find(parameters, COUNT) != NULL))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot distribute table \"%s\" and change something else in one statement", table),
				 errhint("Use a statement of its own for SET (" KEY " = ...).")));
	if (command->subtype == AT_ResetRelOptions)
		return read_reset(relid, parameters);
	if (find(parameters, COUNT) == NULL && kluster_is_distributed(relid))
		distribution->partitions = kluster_bound_of(linitial_oid(kluster_table_parts(relid)))->modulus;
	return distribution;
}

KlusterDistribution *
kluster_read_distribution(Oid relid, const AlterTableStmt *statement)
{
	KlusterDistribution *distribution = names_own_parameter(statement) ? read_alteration(relid, statement)
																	   : palloc0(sizeof(KlusterDistribution));

	distribution->mirrors = mirrors_table(statement);
	if (!names_own_parameter(statement) && !distribution->mirrors)
		kluster_fail_for_concurrent_ddl("Another transaction has changed the distribution of the table.");
	require_current_nodes(statement->relation->relname);
	if (!kluster_replaying())
		kluster_decide(DECISION);
	return distribution;
}

void
kluster_refuse_local_distribution(const Node *statement)
{
	const RangeVar *table = NULL;

	if (IsA(statement, CreateStmt) && has_own_parameter(((const CreateStmt *) statement)->options))
		table = ((const CreateStmt *) statement)->relation;
	else if (IsA(statement, CreateTableAsStmt) &&
			 has_own_parameter(((const CreateTableAsStmt *) statement)->into->options))
		table = ((const CreateTableAsStmt *) statement)->into->rel;
	else if (IsA(statement, AlterTableStmt) && names_own_parameter((const AlterTableStmt *) statement))
		table = ((const AlterTableStmt *) statement)->relation;
	if (table != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot distribute table \"%s\"", table->relname),
				 errdetail("Temporary tables, and DDL with kluster.local_ddl, stay on this compute node."),
				 errhint("Use a permanent table, or leave out " KEY " and " COUNT ".")));
}
