/*
 * dumped_index.c: the statements of a dump for the indexes and keys of parts (see dumped_index.h).
 */
#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/pg_constraint.h"
#include "commands/tablecmds.h"
#include "tcop/tcopprot.h"
#include "utils/lsyscache.h"
#include "utils/ruleutils.h"

#include "definitions/distribution/dumped_index.h"
#include "definitions/distribution/whole_table.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/tables/ddl_track.h"
#include "table/dump.h"
#include "table/part.h"

static bool
is_done(bool finds_result)
{
	return kluster_follows_new_rule("done with the table", finds_result && kluster_restores_dump());
}

static bool
is_attached(Oid index, Oid part)
{
	return OidIsValid(kluster_table_of_part(part)) && IndexGetRelation(index, true) == part &&
		   get_rel_relispartition(index);
}

static Node *
parsed(const char *sql)
{
	return linitial_node(RawStmt, pg_parse_query(sql))->stmt;
}

bool
kluster_has_dumped_index(Oid relid, const IndexStmt *statement)
{
	Oid index = statement->idxname == NULL ? InvalidOid
										   : get_relname_relid(statement->idxname, get_rel_namespace(relid));
	IndexStmt *present;

	if (!is_attached(index, relid))
		return false;
	present = castNode(IndexStmt, parsed(pg_get_indexdef_string(index)));
	present->relation = statement->relation;
	return is_done(equal(present, statement));
}

static bool
is_same_key(Oid constraint, const Constraint *key)
{
	List *commands = castNode(AlterTableStmt, parsed(pg_get_constraintdef_command(constraint)))->cmds;
	Constraint *present = castNode(Constraint, linitial_node(AlterTableCmd, commands)->def);

	present->conname = key->conname;
	present->options = key->options;
	return equal(present, key);
}

/* Other indexes with another name are made again, and replace the generated ones. But there cannot be two primary keys. */
static bool
take_key(Oid part, const Constraint *key)
{
	Oid constraint = InvalidOid;
	Oid index;

	if ((key->contype != CONSTR_PRIMARY && key->contype != CONSTR_UNIQUE) || key->conname == NULL ||
		key->indexname != NULL || !OidIsValid(kluster_table_of_part(part)))
		return false;
	if (key->contype == CONSTR_PRIMARY)
		(void) get_primary_key_attnos(part, true, &constraint);
	else
		constraint = get_relation_constraint_oid(part, key->conname, true);
	index = get_constraint_index(constraint);
	if (!is_attached(index, part) || !is_done(is_same_key(constraint, key)))
		return false;
	if (strcmp(get_rel_name(index), key->conname) != 0)
	{
		kluster_free_index_name(part, key->conname);
		kluster_track_change(part);
		RenameRelationInternal(index, key->conname, true, true);
	}
	return true;
}

/* If the table has two equal indexes, that of a part may have gone to the other one. */
static bool
has_attached(Oid parent, const RangeVar *name)
{
	Oid table = IndexGetRelation(parent, true);
	Oid index = RangeVarGetRelid(name, NoLock, true);
	Oid part = IndexGetRelation(index, true);

	return is_attached(index, part) && kluster_table_of_part(part) == table &&
		   is_done(get_index_isvalid(parent));
}

bool
kluster_take_dumped_command(Oid relid, const AlterTableCmd *command)
{
	if (command->subtype == AT_AttachPartition)
		return has_attached(relid, castNode(PartitionCmd, command->def)->name);
	return command->subtype == AT_AddConstraint && take_key(relid, castNode(Constraint, command->def));
}
