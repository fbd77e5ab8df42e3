/*
 * ddl_claim.c: the locks that a statement takes in the whole cluster before it runs.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "commands/tablecmds.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "cluster/locks/children.h"
#include "cluster/locks/table_locks.h"
#include "definitions/distribution/request.h"
#include "definitions/indexes/reindex.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/log/ddl_work.h"
#include "definitions/rewrite/rewrite_online.h"
#include "definitions/statements/ddl_call.h"
#include "definitions/statements/ddl_claim.h"
#include "definitions/statements/ddl_create.h"
#include "definitions/statements/ddl_scope.h"
#include "definitions/tables/ddl_moving.h"
#include "table/dump.h"
#include "table/part.h"

/* A dump in one transaction would fill PostgreSQL's table of locks. Without them, two equal names give an error. */
#define MOST_NEW_NAMES 256

/* Each round follows a rename or a drop by another transaction. */
#define MOST_ROUNDS 5

/* Tables come first: a transaction that has a table can then go ahead of one that waits for it, as in PostgreSQL. */
typedef struct Claim
{
	List *tables;
	List *names;
} Claim;

static void
claim_new_name(Claim *claim, KlusterLock *lock)
{
	if (kluster_count_name_locks() < MOST_NEW_NAMES)
		claim->names = lappend(claim->names, lock);
}

static void
claim_new_relation(Claim *claim, const RangeVar *name)
{
	Oid schema = name->schemaname != NULL		   ? get_namespace_oid(name->schemaname, true)
				 : fetch_search_path(false) == NIL ? InvalidOid
												   : linitial_oid(fetch_search_path(false));

	if (OidIsValid(schema))
		claim_new_name(claim, kluster_relation_name_lock(schema, name->relname));
}

/* Nobody may keep others waiting for a table without the privilege that PostgreSQL is going to check. */
static bool
may_lock(Oid relid, AclMode privilege)
{
	if (privilege == ACL_NO_RIGHTS)
		return object_ownercheck(RelationRelationId, relid, GetUserId());
	return pg_class_aclcheck(relid, GetUserId(), privilege) == ACLCHECK_OK;
}

/* The name keeps two statements with compatible locks, such as CREATE INDEX, from changing a table at once. */
static void
claim_one(Claim *claim, Oid relid, LOCKMODE mode)
{
	KlusterLock *lock = kluster_relation_lock(relid, mode);
	char *name = get_rel_name(relid);

	if (lock == NULL || name == NULL)
		return;
	if (mode != NoLock)
		claim->tables = lappend(claim->tables, lock);
	claim->names = lappend(claim->names, kluster_relation_name_lock(get_rel_namespace(relid), name));
}

/* `mode`: NoLock for the name alone. `privilege`: ACL_NO_RIGHTS for the owner. */
static void
claim_table(Claim *claim, const RangeVar *name, LOCKMODE mode, bool inherits, AclMode privilege)
{
	Oid relid = name == NULL ? InvalidOid : RangeVarGetRelid(name, NoLock, true);
	Oid whole;
	ListCell *cell;

	/* The statement must not find a table that is created after this. */
	if (name != NULL && !OidIsValid(relid))
		claim_new_relation(claim, name);
	if (!OidIsValid(relid) || !may_lock(relid, privilege))
		return;
	whole = kluster_table_of_part(relid);
	/* PostgreSQL locks the table after the part, and another job of pg_restore in the other order. */
	if (OidIsValid(whole) && kluster_restores_dump())
		LockRelationOid(whole, AccessShareLock);
	/* A GRANT on the table or on one part can change all parts. */
	if (OidIsValid(whole) && mode == NoLock)
		claim_one(claim, whole, NoLock);
	inherits = inherits && (name->inh || kluster_is_distributed(relid));
	foreach(cell, inherits ? find_all_inheritors(relid, NoLock, NULL) : list_make1_oid(relid))
		claim_one(claim, lfirst_oid(cell), mode);
}

static void
claim_own(Claim *claim, const RangeVar *name, LOCKMODE mode, bool inherits)
{
	claim_table(claim, name, mode, inherits, ACL_NO_RIGHTS);
}

/* `element`: of CREATE TABLE, or what ALTER TABLE adds. */
static void
claim_referenced(Claim *claim, Node *element)
{
	ListCell *cell;

	if (element != NULL && IsA(element, ColumnDef))
		foreach(cell, castNode(ColumnDef, element)->constraints)
			claim_referenced(claim, lfirst(cell));
	else if (element != NULL && IsA(element, Constraint) &&
			 castNode(Constraint, element)->contype == CONSTR_FOREIGN)
		claim_table(claim, castNode(Constraint, element)->pktable, ShareRowExclusiveLock, false,
					ACL_REFERENCES);
}

/* The other compute nodes copy the indexes and comments that the model has at the commit. */
static void
claim_model(Claim *claim, const TableLikeClause *like)
{
	int before = list_length(claim->names);

	if (like->options != 0)
		claim_table(claim, like->relation, NoLock, false, ACL_SELECT);
	if (list_length(claim->names) > before)
		((KlusterLock *) llast(claim->names))->mode = ShareLock;
}

static void
claim_creation(Claim *claim, const CreateStmt *statement)
{
	ListCell *cell;

	claim_new_relation(claim, statement->relation);
	if (OidIsValid(RangeVarGetRelid(statement->relation, NoLock, true)) && kluster_skips_existing(statement))
		return;
	foreach(cell, statement->inhRelations)
		claim_own(claim, lfirst(cell),
				  statement->partbound != NULL ? AccessExclusiveLock : ShareUpdateExclusiveLock, false);
	foreach(cell, statement->tableElts)
		if (IsA(lfirst(cell), TableLikeClause))
			claim_model(claim, lfirst(cell));
		else
			claim_referenced(claim, lfirst(cell));
}

static LOCKMODE
alter_mode(const AlterTableStmt *statement)
{
	return kluster_asks_for_distribution(statement) ? AccessExclusiveLock
													: AlterTableGetLockLevel(statement->cmds);
}

static bool
is_inheritable_check(Oid constraint)
{
	HeapTuple row = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(constraint));
	Form_pg_constraint form = row == NULL ? NULL : (Form_pg_constraint) GETSTRUCT(row);

	return form != NULL && form->contype == CONSTRAINT_CHECK && !form->connoinherit;
}

/* What is dropped with ONLY becomes the children's own. */
static bool
changes_children(Oid relid, const AlterTableCmd *command, bool recurses)
{
	switch (command->subtype)
	{
		case AT_AddColumn:
			return get_attnum(relid, castNode(ColumnDef, command->def)->colname) == InvalidAttrNumber;
		case AT_DropColumn:
			return get_attnum(relid, command->name) != InvalidAttrNumber;
		case AT_AddConstraint:
			return castNode(Constraint, command->def)->contype == CONSTR_CHECK &&
				   !castNode(Constraint, command->def)->is_no_inherit;
		case AT_DropConstraint:
			return is_inheritable_check(get_relation_constraint_oid(relid, command->name, true));
		case AT_AlterColumnType:
		case AT_DropExpression:
			return true;
		case AT_ColumnDefault:
		case AT_SetNotNull:
		case AT_DropNotNull:
		case AT_SetStatistics:
		case AT_SetStorage:
			return recurses;
		default:
			return recurses && KLUSTER_SETS_EXPRESSION(command);
	}
}

/* Of the tables that are claimed so far. Partitions and their parents cannot have temporary children. */
static void
claim_children(Claim *claim, const AlterTableStmt *statement)
{
	Oid relid = kluster_named_relation(statement->relation);
	bool changes = false;
	ListCell *cell;

	if (get_rel_relkind(relid) != RELKIND_FOREIGN_TABLE || get_rel_relispartition(relid))
		return;
	foreach(cell, statement->cmds)
		changes |= changes_children(relid, lfirst(cell), statement->relation->inh);
	foreach(cell, changes ? claim->tables : NIL)
		claim->names = lappend(claim->names, kluster_children_lock(((KlusterLock *) lfirst(cell))->key));
}

static void
claim_alteration(Claim *claim, const AlterTableStmt *statement)
{
	Node *first = statement->cmds == NIL ? NULL : linitial_node(AlterTableCmd, statement->cmds)->def;
	ListCell *cell;

	/* ATTACH and DETACH leave the other partitions alone. */
	claim_own(claim, statement->relation, alter_mode(statement), first == NULL || !IsA(first, PartitionCmd));
	claim_children(claim, statement);
	foreach(cell, statement->cmds)
		claim_referenced(claim, lfirst_node(AlterTableCmd, cell)->def);
}

static void
claim_index(Claim *claim, const IndexStmt *statement)
{
	RangeVar name = *statement->relation;
	Oid relid = RangeVarGetRelid(&name, NoLock, true);

	claim_own(claim, &name, statement->concurrent ? ShareUpdateExclusiveLock : ShareLock,
			  get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE);
	if (OidIsValid(relid) && statement->idxname != NULL)
		claim_new_name(claim, kluster_relation_name_lock(get_rel_namespace(relid), statement->idxname));
}

static void
claim_reindex(Claim *claim, Node *statement)
{
	Oid relid = kluster_reindexed_table(statement);
	ListCell *cell;

	if (!OidIsValid(relid) || !may_lock(relid, ACL_NO_RIGHTS))
		return;
	foreach(cell, find_all_inheritors(relid, NoLock, NULL))
		claim_one(claim, lfirst_oid(cell),
				  kluster_reindexes_concurrently(statement) ? ShareUpdateExclusiveLock : AccessExclusiveLock);
}

static bool
is_relation(ObjectType type)
{
	return type == OBJECT_TABLE || type == OBJECT_FOREIGN_TABLE || type == OBJECT_VIEW ||
		   type == OBJECT_MATVIEW || type == OBJECT_SEQUENCE || type == OBJECT_INDEX;
}

/* Their names begin with that of their table. */
static bool
is_part_of_table(ObjectType type)
{
	return type == OBJECT_TRIGGER || type == OBJECT_RULE || type == OBJECT_POLICY || type == OBJECT_COLUMN ||
		   type == OBJECT_TABCONSTRAINT;
}

static Oid
table_of_index(const RangeVar *name)
{
	Oid index = RangeVarGetRelid(name, NoLock, true);

	return OidIsValid(index) ? IndexGetRelation(index, true) : InvalidOid;
}

/* The last part of a name in any of the parser's forms. */
static const char *
bare_name(Node *object)
{
	if (object == NULL)
		return "";
	if (IsA(object, List))
		return bare_name(llast(castNode(List, object)));
	if (IsA(object, ObjectWithArgs))
		return bare_name((Node *) castNode(ObjectWithArgs, object)->objname);
	if (IsA(object, TypeName))
		return bare_name((Node *) castNode(TypeName, object)->names);
	return IsA(object, String) ? strVal(object) : "";
}

static void
claim_name(Claim *claim, const char *name, bool is_shared)
{
	claim_new_name(claim, kluster_object_name_lock(name == NULL ? "" : name, is_shared));
}

/* `mode`: for a relation, or for the table of a part. */
static void
claim_object(Claim *claim, ObjectType type, Node *object, LOCKMODE mode)
{
	List *names = object != NULL && IsA(object, List) ? castNode(List, object) : NIL;

	/* Of GRANT, which anybody with a privilege can run. */
	if (object != NULL && IsA(object, RangeVar))
	{
		bool is_own = OidIsValid(kluster_named_relation(castNode(RangeVar, object))) &&
					  may_lock(kluster_named_relation(castNode(RangeVar, object)), ACL_NO_RIGHTS);

		claim_table(claim, castNode(RangeVar, object), mode, false,
					is_own ? ACL_NO_RIGHTS : ACL_ALL_RIGHTS_RELATION | ACL_USAGE);
	}
	else if (names != NIL && is_relation(type))
		claim_own(claim, makeRangeVarFromNameList(names), mode, false);
	else if (list_length(names) > 1 && is_part_of_table(type))
		claim_own(claim, makeRangeVarFromNameList(list_delete_last(list_copy(names))), mode, false);
	else
		claim_name(claim, bare_name(object), type == OBJECT_ROLE || type == OBJECT_DATABASE);
}

static void
claim_drop(Claim *claim, const DropStmt *statement)
{
	LOCKMODE mode = statement->concurrent ? ShareUpdateExclusiveLock : AccessExclusiveLock;
	ListCell *cell;

	foreach(cell, statement->objects)
	{
		Oid table = statement->removeType == OBJECT_INDEX
						? table_of_index(makeRangeVarFromNameList(lfirst(cell)))
						: InvalidOid;

		if (OidIsValid(table) && may_lock(table, ACL_NO_RIGHTS))
			claim_one(claim, table, mode);
		else
			claim_object(claim, statement->removeType, lfirst(cell), mode);
	}
}

static void
claim_rename(Claim *claim, const RenameStmt *statement)
{
	Oid relid =
		statement->relation == NULL ? InvalidOid : RangeVarGetRelid(statement->relation, NoLock, true);
	Oid table = OidIsValid(relid) ? IndexGetRelation(relid, true) : InvalidOid;

	if (statement->relation == NULL)
	{
		claim_object(claim, OBJECT_TYPE, statement->object, NoLock);
		claim_name(claim, statement->newname, false);
		return;
	}
	/* An index is renamed on the shard, but statements do not name it. */
	if (OidIsValid(table) && may_lock(table, ACL_NO_RIGHTS))
		claim_one(claim, table, NoLock);
	else
		claim_own(claim, statement->relation, AccessExclusiveLock,
				  !is_relation(statement->renameType) || kluster_is_distributed(relid));
	if (OidIsValid(relid) && is_relation(statement->renameType))
		claim_new_name(claim, kluster_relation_name_lock(get_rel_namespace(relid), statement->newname));
}

/* Returns false if the statement is of another kind. */
static bool
claim_relations(Claim *claim, Node *statement)
{
	if (IsA(statement, CreateStmt) || IsA(statement, CreateForeignTableStmt))
		claim_creation(claim, (CreateStmt *) statement);
	else if (IsA(statement, CreateTableAsStmt))
		claim_new_relation(claim, castNode(CreateTableAsStmt, statement)->into->rel);
	else if (IsA(statement, CreateSeqStmt))
		claim_new_relation(claim, castNode(CreateSeqStmt, statement)->sequence);
	else if (IsA(statement, CompositeTypeStmt))
		claim_new_relation(claim, castNode(CompositeTypeStmt, statement)->typevar);
	else if (IsA(statement, ViewStmt))
	{
		if (castNode(ViewStmt, statement)->replace)
			claim_own(claim, castNode(ViewStmt, statement)->view, AccessExclusiveLock, false);
		claim_new_relation(claim, castNode(ViewStmt, statement)->view);
	}
	else if (IsA(statement, AlterTableStmt))
		claim_alteration(claim, castNode(AlterTableStmt, statement));
	else if (IsA(statement, IndexStmt))
		claim_index(claim, castNode(IndexStmt, statement));
	else if (IsA(statement, ReindexStmt))
		claim_reindex(claim, statement);
	else if (IsA(statement, AlterSeqStmt))
		claim_own(claim, castNode(AlterSeqStmt, statement)->sequence, ShareRowExclusiveLock, false);
	else if (IsA(statement, RefreshMatViewStmt))
		claim_table(claim, castNode(RefreshMatViewStmt, statement)->relation,
					castNode(RefreshMatViewStmt, statement)->concurrent ? ExclusiveLock : AccessExclusiveLock,
					false, KLUSTER_MAINTAIN);
	else if (IsA(statement, CreateTrigStmt))
		claim_table(claim, castNode(CreateTrigStmt, statement)->relation, ShareRowExclusiveLock, false,
					ACL_TRIGGER);
	else if (IsA(statement, RuleStmt))
		claim_own(claim, castNode(RuleStmt, statement)->relation, AccessExclusiveLock, false);
	else if (IsA(statement, CreatePolicyStmt))
		claim_own(claim, castNode(CreatePolicyStmt, statement)->table, AccessExclusiveLock, false);
	else if (IsA(statement, AlterPolicyStmt))
		claim_own(claim, castNode(AlterPolicyStmt, statement)->table, AccessExclusiveLock, false);
	else if (IsA(statement, AlterObjectSchemaStmt) &&
			 castNode(AlterObjectSchemaStmt, statement)->relation != NULL)
		claim_own(claim, castNode(AlterObjectSchemaStmt, statement)->relation, AccessExclusiveLock, false);
	else
		return false;
	return true;
}

/* Returns false if the statement is of another kind. */
static bool
claim_objects(Claim *claim, Node *statement)
{
	ListCell *cell;

	if (IsA(statement, DropStmt))
		claim_drop(claim, castNode(DropStmt, statement));
	else if (IsA(statement, RenameStmt))
		claim_rename(claim, castNode(RenameStmt, statement));
	else if (IsA(statement, GrantStmt))
		foreach(cell, castNode(GrantStmt, statement)->objects)
			claim_object(claim, castNode(GrantStmt, statement)->objtype, lfirst(cell), NoLock);
	else if (IsA(statement, CommentStmt))
		claim_object(claim, castNode(CommentStmt, statement)->objtype,
					 castNode(CommentStmt, statement)->object, ShareUpdateExclusiveLock);
	else if (IsA(statement, AlterOwnerStmt))
		claim_name(claim, bare_name(castNode(AlterOwnerStmt, statement)->object), false);
	else if (IsA(statement, CreateRoleStmt))
		claim_name(claim, castNode(CreateRoleStmt, statement)->role, true);
	else if (IsA(statement, AlterRoleStmt))
		claim_name(claim, get_rolespec_name(castNode(AlterRoleStmt, statement)->role), true);
	else if (IsA(statement, CreatedbStmt))
		claim_name(claim, castNode(CreatedbStmt, statement)->dbname, true);
	else if (IsA(statement, DropdbStmt))
		claim_name(claim, castNode(DropdbStmt, statement)->dbname, true);
	else if (IsA(statement, AlterRoleSetStmt) || IsA(statement, AlterDatabaseSetStmt) ||
			 IsA(statement, AlterDatabaseStmt) || IsA(statement, GrantRoleStmt))
		claim_name(claim, "", true);
	else
		return false;
	return true;
}

/* All statements that are not listed take turns by the empty name. */
static const char *
name_in_database(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CreateFunctionStmt:
			return bare_name((Node *) castNode(CreateFunctionStmt, statement)->funcname);
		case T_AlterFunctionStmt:
			return bare_name((Node *) castNode(AlterFunctionStmt, statement)->func);
		case T_CreateEnumStmt:
			return bare_name((Node *) castNode(CreateEnumStmt, statement)->typeName);
		case T_AlterEnumStmt:
			return bare_name((Node *) castNode(AlterEnumStmt, statement)->typeName);
		case T_CreateDomainStmt:
			return bare_name((Node *) castNode(CreateDomainStmt, statement)->domainname);
		case T_AlterDomainStmt:
			return bare_name((Node *) castNode(AlterDomainStmt, statement)->typeName);
		case T_CreateSchemaStmt:
			return castNode(CreateSchemaStmt, statement)->schemaname;
		case T_CreateExtensionStmt:
			return castNode(CreateExtensionStmt, statement)->extname;
		default:
			return "";
	}
}

static bool
is_type(ObjectType type)
{
	return type == OBJECT_TYPE || type == OBJECT_DOMAIN;
}

/* The name that the statement gives to a type, or to a relation in another schema; otherwise NULL. */
static RangeVar *
given_name(Node *statement)
{
	if (IsA(statement, CreateEnumStmt))
		return makeRangeVarFromNameList(castNode(CreateEnumStmt, statement)->typeName);
	if (IsA(statement, CreateDomainStmt))
		return makeRangeVarFromNameList(castNode(CreateDomainStmt, statement)->domainname);
	if (IsA(statement, CreateRangeStmt))
		return makeRangeVarFromNameList(castNode(CreateRangeStmt, statement)->typeName);
	if (IsA(statement, RenameStmt) && is_type(castNode(RenameStmt, statement)->renameType))
	{
		RangeVar *name = makeRangeVarFromNameList(castNode(List, castNode(RenameStmt, statement)->object));

		return makeRangeVar(name->schemaname, castNode(RenameStmt, statement)->newname, -1);
	}
	if (IsA(statement, AlterObjectSchemaStmt))
	{
		const AlterObjectSchemaStmt *move = castNode(AlterObjectSchemaStmt, statement);

		if (move->relation != NULL || is_type(move->objectType))
			return makeRangeVar(move->newschema,
								move->relation != NULL ? move->relation->relname
													   : pstrdup(bare_name(move->object)),
								-1);
	}
	return NULL;
}

static List *
locks_of(Node *statement)
{
	Claim claim = {NIL, NIL};
	RangeVar *given = given_name(statement);

	if (!claim_relations(&claim, statement) && !claim_objects(&claim, statement))
		claim_name(&claim, name_in_database(statement), false);
	/* Relations and types share their names. */
	if (given != NULL)
		claim_new_relation(&claim, given);
	return list_concat(claim.tables, claim.names);
}

void
kluster_claim(Node *statement)
{
	kluster_work_begin_with(kluster_scope_of(statement));
	for (int round = 0; round < MOST_ROUNDS; round++)
	{
		/* The names must have their newest meaning, before the locks and after them. */
		(void) kluster_catch_up();
		if (!kluster_take_locks_unless_moving(locks_of(statement)))
			return;
	}
	(void) kluster_catch_up();
}

void
kluster_claim_no_locks(Node *statement)
{
	kluster_work_begin_with(kluster_scope_of(statement));
	(void) kluster_catch_up();
}

void
kluster_claim_truncated(const TruncateStmt *statement)
{
	Claim claim = {NIL, NIL};
	ListCell *cell;

	foreach(cell, statement->relations)
		claim_table(&claim, lfirst(cell), AccessExclusiveLock, true, ACL_TRUNCATE);
	(void) kluster_take_locks(claim.tables, false);
}
