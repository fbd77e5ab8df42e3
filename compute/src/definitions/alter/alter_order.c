/*
 * alter_order.c: the order of the commands of one ALTER TABLE.
 */
#include "postgres.h"

#include "catalog/pg_constraint.h"

#include "definitions/alter/alter_order.h"
#include "definitions/log/ddl_decision.h"
#include "table/foreign_key.h"

bool
kluster_has_command(const List *commands, AlterTableType kind)
{
	const ListCell *cell;

	foreach(cell, commands)
		if (lfirst_node(AlterTableCmd, cell)->subtype == kind)
			return true;
	return false;
}

static AlterTableStmt *
take(AlterTableStmt *statement, List *commands)
{
	AlterTableStmt *taken = copyObject(statement);

	taken->cmds = commands;
	statement->cmds = list_difference_ptr(statement->cmds, commands);
	return taken;
}

static bool
defines_columns(const AlterTableStmt *statement)
{
	return kluster_has_command(statement->cmds, AT_AlterColumnType) ||
		   kluster_has_command(statement->cmds, AT_AddColumn);
}

static List *
promotions_in(const AlterTableStmt *statement)
{
	List *promotions = NIL;
	ListCell *cell;

	foreach(cell, statement->cmds)
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_AddConstraint &&
			castNode(Constraint, lfirst_node(AlterTableCmd, cell)->def)->indexname != NULL)
			promotions = lappend(promotions, lfirst(cell));
	return promotions;
}

AlterTableStmt *
kluster_take_promotions(AlterTableStmt *statement)
{
	return take(statement, promotions_in(statement));
}

static bool
drops_foreign_key(Oid relid, const AlterTableCmd *command)
{
	return command->subtype == AT_DropConstraint &&
		   list_member_oid(kluster_foreign_keys_of(relid, 0),
						   get_relation_constraint_oid(relid, command->name, true));
}

static bool
is_drop(const AlterTableCmd *command)
{
	AlterTableType kind = command->subtype;

	return kind == AT_DropConstraint || kind == AT_DropColumn || kind == AT_DropNotNull ||
		   kind == AT_DropIdentity || kind == AT_DropExpression ||
		   (kind == AT_ColumnDefault && command->def == NULL);
}

AlterTableStmt *
kluster_take_drops(Oid relid, AlterTableStmt *statement)
{
	List *drops = NIL;
	ListCell *cell;

	foreach(cell, statement->cmds)
		if (drops_foreign_key(relid, lfirst(cell)) ||
			(is_drop(lfirst(cell)) &&
			 (defines_columns(statement) || promotions_in(statement) != NIL ||
			  kluster_has_command(statement->cmds, AT_AddOf)) &&
			 kluster_follows_postgres()))
			drops = lappend(drops, lfirst(cell));
	return take(statement, drops);
}

AlterTableStmt *
kluster_take_marks(AlterTableStmt *statement)
{
	bool defines = defines_columns(statement) || kluster_has_command(statement->cmds, AT_AddConstraint) ||
				   kluster_has_command(statement->cmds, AT_SetNotNull);
	List *marks = NIL;
	ListCell *cell;

	foreach(cell, defines ? statement->cmds : NIL)
	{
		AlterTableType kind = lfirst_node(AlterTableCmd, cell)->subtype;

		if ((kind == AT_ValidateConstraint || kind == AT_AlterConstraint || kind == AT_ClusterOn ||
			 kind == AT_DropCluster || kind == AT_ReplicaIdentity || kind == AT_SetCompression ||
			 kind == AT_AddOf || kind == AT_DropOf || kind == AT_AddInherit || kind == AT_DropInherit) &&
			kluster_follows_postgres())
			marks = lappend(marks, lfirst(cell));
	}
	return take(statement, marks);
}

AlterTableStmt *
kluster_take_types(AlterTableStmt *statement)
{
	List *types = NIL;
	ListCell *cell;

	foreach(cell, statement->cmds)
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_AlterColumnType)
			types = lappend(types, lfirst(cell));
	return take(statement, types);
}

static bool
has_identity(const List *commands, const char *column)
{
	const ListCell *cell;

	foreach(cell, commands)
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_AddIdentity &&
			strcmp(lfirst_node(AlterTableCmd, cell)->name, column) == 0)
			return true;
	return false;
}

AlterTableStmt *
kluster_take_later_defaults(AlterTableStmt *statement)
{
	List *added = NIL;
	List *later = NIL;
	ListCell *cell;

	foreach(cell, statement->cmds)
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_AddColumn)
			added = lappend(added,
							makeString(castNode(ColumnDef, lfirst_node(AlterTableCmd, cell)->def)->colname));
	foreach(cell, statement->cmds)
	{
		AlterTableCmd *command = lfirst_node(AlterTableCmd, cell);
		bool is_identity = command->subtype == AT_AddIdentity ||
						   (command->subtype == AT_SetIdentity && has_identity(later, command->name));

		/* An identity may need the NOT NULL of a new primary key. */
		if (is_identity ? (list_member(added, makeString(command->name)) ||
						   kluster_has_command(statement->cmds, AT_AddConstraint)) &&
							  kluster_follows_postgres()
						: command->subtype == AT_ColumnDefault && command->def != NULL &&
							  list_member(added, makeString(command->name)))
			later = lappend(later, command);
	}
	return take(statement, later);
}
