/*
 * ddl_foreign_key_syntax.c: finds foreign keys in statements.
 */
#include "postgres.h"

#include "catalog/heap.h"
#include "catalog/namespace.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "storage/lmgr.h"
#include "tcop/tcopprot.h"
#include "utils/lsyscache.h"
#include "utils/ruleutils.h"

#include "definitions/keys/ddl_foreign_key.h"
#include "definitions/keys/ddl_index.h"
#include "definitions/log/ddl_applied.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/table_shape.h"
#include "table/part.h"

bool
kluster_is_timing(const Constraint *constraint)
{
	return constraint->contype == CONSTR_ATTR_DEFERRABLE ||
		   constraint->contype == CONSTR_ATTR_NOT_DEFERRABLE || constraint->contype == CONSTR_ATTR_DEFERRED ||
		   constraint->contype == CONSTR_ATTR_IMMEDIATE;
}

Constraint *
kluster_constraint_definition(Oid constraint)
{
	List *parsed = pg_parse_query(pg_get_constraintdef_command(constraint));
	AlterTableStmt *statement = castNode(AlterTableStmt, linitial_node(RawStmt, parsed)->stmt);

	return castNode(Constraint, linitial_node(AlterTableCmd, statement->cmds)->def);
}

Constraint *
kluster_column_foreign_key(Constraint *constraint, const char *column)
{
	constraint->fk_attrs = list_make1(makeString(pstrdup(column)));
	constraint->initially_valid = true;
	return constraint;
}

void
kluster_take_timing(const List *constraints, Constraint *constraint)
{
	bool is_behind = false;
	bool is_not_deferrable = false;
	bool is_immediate = false;
	const ListCell *cell;

	foreach(cell, constraints)
	{
		Constraint *other = lfirst_node(Constraint, cell);

		if (is_behind && !kluster_is_timing(other))
			break;
		if (is_behind && (other->contype == CONSTR_ATTR_DEFERRABLE || other->contype == CONSTR_ATTR_DEFERRED))
			constraint->deferrable = true;
		if (is_behind && other->contype == CONSTR_ATTR_DEFERRED)
			constraint->initdeferred = true;
		is_not_deferrable |= is_behind && other->contype == CONSTR_ATTR_NOT_DEFERRABLE;
		is_immediate |= is_behind && other->contype == CONSTR_ATTR_IMMEDIATE;
		is_behind = is_behind || other == constraint;
	}
	if (((is_not_deferrable && constraint->deferrable) || (is_immediate && constraint->initdeferred)) &&
		!kluster_replaying())
		ereport(ERROR, (errcode(ERRCODE_SYNTAX_ERROR), errmsg("conflicting constraint properties")));
}

static bool
is_foreign_key(const AlterTableCmd *command)
{
	return command->subtype == AT_AddConstraint &&
		   castNode(Constraint, command->def)->contype == CONSTR_FOREIGN;
}

bool
kluster_is_foreign_keys(const Node *part)
{
	ListCell *cell;

	if (!IsA(part, AlterTableStmt))
		return false;
	foreach(cell, castNode(AlterTableStmt, part)->cmds)
		if (!is_foreign_key(lfirst_node(AlterTableCmd, cell)))
			return false;
	return true;
}

/*
 * The shard of the table that the constraint refers to; 0 if it is no foreign key or there is no such table.
 */
static uint32
shard_of(const Constraint *constraint)
{
	Oid relid;

	if (constraint->contype != CONSTR_FOREIGN)
		return 0;
	relid = RangeVarGetRelid(constraint->pktable, NoLock, true);
	return OidIsValid(relid) && kluster_is_sharded(relid) ? kluster_read_place(relid)->shard : 0;
}

uint32
kluster_shard_for_inherited_keys(Oid parent)
{
	ListCell *cell;

	foreach(cell, OidIsValid(parent) ? kluster_own_foreign_keys(parent) : NIL)
	{
		const KlusterForeignKey *key = lfirst(cell);

		if (!kluster_is_compute_key(key->constraint))
			return kluster_read_place(key->referenced)->shard;
	}
	return 0;
}

uint32
kluster_referenced_shard(const CreateStmt *statement, Oid parent)
{
	uint32 shard = kluster_shard_for_inherited_keys(parent);
	ListCell *cell;

	foreach(cell, statement->tableElts)
	{
		ListCell *inner;

		if (shard == 0 && IsA(lfirst(cell), Constraint))
			shard = shard_of(lfirst(cell));
		if (!IsA(lfirst(cell), ColumnDef))
			continue;
		foreach(inner, lfirst_node(ColumnDef, cell)->constraints)
			if (shard == 0)
				shard = shard_of(lfirst_node(Constraint, inner));
	}
	return shard;
}

/* All tables that the statement truncates, including partitions. */
static List *
truncated_tables(const TruncateStmt *statement)
{
	List *relids = NIL;
	ListCell *cell;

	foreach(cell, statement->relations)
	{
		RangeVar *name = lfirst_node(RangeVar, cell);
		Oid relid = RangeVarGetRelid(name, NoLock, true);

		if (OidIsValid(relid))
			relids = list_concat_unique_oid(relids, name->inh ? find_all_inheritors(relid, NoLock, NULL)
															  : list_make1_oid(relid));
	}
	return relids;
}

static void
check_referencing(Oid relid, const List *truncated)
{
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
	{
		KlusterForeignKey *key = kluster_foreign_key(lfirst_oid(cell));

		if (key->referenced == relid && kluster_has_own_indexes(key->relid) &&
			!list_member_oid(truncated, key->relid))
			ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
							errmsg("cannot truncate a table referenced in a foreign key constraint"),
							errdetail("Table \"%s\" references \"%s\".", kluster_whole_name(key->relid),
									  kluster_whole_name(relid)),
							errhint("Truncate table \"%s\" at the same time, or use TRUNCATE ... CASCADE.",
									kluster_whole_name(key->relid))));
	}
}

void
kluster_check_truncate(const TruncateStmt *statement)
{
	List *truncated = truncated_tables(statement);
	ListCell *cell;

	if (statement->behavior == DROP_CASCADE)
		return;
	foreach(cell, truncated)
		if (kluster_is_sharded(lfirst_oid(cell)))
			check_referencing(lfirst_oid(cell), truncated);
}

/* Also locks the partitions. False if the table is not locked, because the user may not truncate it. */
static bool
keeps_its_keys(const RangeVar *name)
{
	Oid relid = RangeVarGetRelid(name, NoLock, true);
	Relation table = OidIsValid(relid) ? RelationIdGetRelation(relid) : NULL;
	bool is_locked = table != NULL && CheckRelationLockedByMe(table, AccessExclusiveLock, false);

	if (table != NULL)
		RelationClose(table);
	if (is_locked && name->inh)
		(void) find_all_inheritors(relid, AccessExclusiveLock, NULL);
	return is_locked;
}

bool
kluster_truncates_all_referencing(const TruncateStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->relations)
		if (!keeps_its_keys(lfirst(cell)))
			return false;
	return heap_truncate_find_FKs(truncated_tables(statement)) == NIL;
}
