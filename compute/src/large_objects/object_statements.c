/*
 * object_statements.c: utility statements that concern large objects (see object_statements.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_description.h"
#include "catalog/pg_largeobject.h"
#include "catalog/pg_largeobject_metadata.h"
#include "cluster/locks/table_locks.h"
#include "large_objects/first_object.h"
#include "miscadmin.h"
#include "storage/large_object.h"
#include "tcop/utility.h"
#include "utils/builtins.h"
#include "utils/inval.h"

#include "large_objects/descriptor.h"
#include "large_objects/local_object.h"
#include "large_objects/object_rights.h"
#include "large_objects/object_roles.h"
#include "large_objects/object_statements.h"
#include "large_objects/object_tables.h"
#include "remote/transactions/isolation.h"

typedef struct StandIn
{
	Oid id;
	KlusterObject object; /* without an OID: all objects with these rights */
} StandIn;

static void
add_stand_in(KlusterObjectWork *work, const KlusterObject *object)
{
	StandIn *stand_in = palloc(sizeof(StandIn));

	*stand_in = (StandIn){kluster_make_stand_in(object), *object};
	work->stand_ins = lappend(work->stand_ins, stand_in);
}

/* Without a lock if PostgreSQL is going to refuse the statement, or to change nothing. An owner has all grant options. */
static KlusterObject *
object_for(Oid id, Node *statement)
{
	const char *command = CreateCommandName(statement);
	KlusterObject *object = kluster_object_before_lock(id, command);
	bool may_change =
		lo_compat_privileges ||
		(IsA(statement, GrantStmt) ? kluster_rights_allow(object->rights, GetUserId(),
														  ACL_GRANT_OPTION_FOR(ACL_ALL_RIGHTS_LARGEOBJECT))
								   : has_privs_of_role(GetUserId(), kluster_rights_owner(object->rights)));

	/* An object of an earlier version must make room for its stand-in. */
	return may_change || LargeObjectExists(id) ? kluster_lock_object(id, command) : object;
}

static List *
named_objects(Node *statement)
{
	if (IsA(statement, GrantStmt) && castNode(GrantStmt, statement)->objtype == OBJECT_LARGEOBJECT)
		return castNode(GrantStmt, statement)->objects;
	if (IsA(statement, CommentStmt) && castNode(CommentStmt, statement)->objtype == OBJECT_LARGEOBJECT)
		return list_make1(castNode(CommentStmt, statement)->object);
	if (IsA(statement, AlterOwnerStmt) &&
		castNode(AlterOwnerStmt, statement)->objectType == OBJECT_LARGEOBJECT)
		return list_make1(castNode(AlterOwnerStmt, statement)->object);
	return NIL;
}

/* PostgreSQL reports those that do not exist. */
static List *
role_names(List *roles)
{
	List *names = NIL;
	ListCell *cell;

	foreach(cell, roles)
		if (lfirst_node(RoleSpec, cell)->roletype != ROLESPEC_PUBLIC &&
			OidIsValid(get_rolespec_oid(lfirst(cell), true)))
			names = lappend(names, get_rolespec_name(lfirst(cell)));
	return names;
}

static void
stand_in_for_roles(KlusterObjectWork *work, List *roles)
{
	const char *condition = "false";
	ListCell *cell;

	if (!kluster_has_object_tables())
		return;

	/* Objects that are newer than the snapshot count too. */
	if (!XactReadOnly)
		kluster_switch_to_locks();
	foreach(cell, role_names(roles))
		condition = psprintf("%s OR rights LIKE '%%%s%%'", condition, kluster_role_token(lfirst(cell)));
	foreach(cell, kluster_object_rows(psprintf("SELECT DISTINCT rights FROM " KLUSTER_OBJECTS " WHERE %s",
											   condition),
									  NULL))
		add_stand_in(work, &(KlusterObject){.rights = ((char **) lfirst(cell))[0]});
}

KlusterObjectWork
kluster_begin_object_statement(Node *statement, const char *source)
{
	KlusterObjectWork work = {0};
	List *ids = NIL;
	ListCell *cell;

	/* The tables may be new, and earlier plans for the catalogs do not read them. */
	if (IsA(statement, AlterExtensionContentsStmt))
	{
		CacheInvalidateRelcacheByRelid(LargeObjectMetadataRelationId);
		CacheInvalidateRelcacheByRelid(LargeObjectRelationId);
		CacheInvalidateRelcacheByRelid(DescriptionRelationId);
	}
	if (!IsTransactionState() || GetCommandLogLevel(statement) != LOGSTMT_DDL || !kluster_shares_objects())
		return work;
	foreach(cell, named_objects(statement))
		ids = list_append_unique_oid(ids, oidparse(lfirst(cell)));
	foreach(cell, ids)
		add_stand_in(&work, object_for(lfirst_oid(cell), statement));
	if (IsA(statement, DropOwnedStmt))
		stand_in_for_roles(&work, castNode(DropOwnedStmt, statement)->roles);
	else if (IsA(statement, ReassignOwnedStmt))
		stand_in_for_roles(&work, castNode(ReassignOwnedStmt, statement)->roles);
	else if (IsA(statement, DropRoleStmt))
		work.roles = role_names(castNode(DropRoleStmt, statement)->roles);
	else if (IsA(statement, RenameStmt) && castNode(RenameStmt, statement)->renameType == OBJECT_ROLE)
	{
		work.roles = list_make1(castNode(RenameStmt, statement)->subname);
		work.new_name = castNode(RenameStmt, statement)->newname;
	}
	else
		kluster_provide_for_definition(statement, source);

	/* Before the locks of DDL, which a transaction with new objects may still need. Other roles are refused. */
	if (work.roles != NIL && !XactReadOnly && has_createrole_privilege(GetUserId()))
		foreach(cell, work.roles)
			(void) kluster_take_locks(list_make1(kluster_role_name_lock(lfirst(cell), KLUSTER_CHANGES_NAME)),
									  false);
	return work;
}

/* `after`: NULL if they are dropped. */
static void
change_all(const char *rights, const KlusterObject *after)
{
	char *condition = psprintf("rights = %s", kluster_object_literal(rights));

	if (after == NULL)
		(void) kluster_object_rows(psprintf("WITH gone AS (DELETE FROM " KLUSTER_OBJECTS
											" WHERE %s RETURNING id) DELETE FROM " KLUSTER_OBJECT_PAGES
											" WHERE id IN (SELECT id FROM gone)",
											condition),
								   NULL);
	else if (strcmp(rights, after->rights) != 0)
		(void) kluster_object_rows(psprintf("UPDATE " KLUSTER_OBJECTS " SET rights = %s WHERE %s",
											kluster_object_literal(after->rights), condition),
								   NULL);
}

static bool
has_same_description(const KlusterObject *one, const KlusterObject *other)
{
	return strcmp(one->rights, other->rights) == 0 &&
		   strcmp(kluster_object_literal(one->comment), kluster_object_literal(other->comment)) == 0;
}

void
kluster_end_object_statement(const KlusterObjectWork *work)
{
	ListCell *cell;

	foreach(cell, work->stand_ins)
	{
		const StandIn *stand_in = lfirst(cell);
		const KlusterObject *after;

		CommandCounterIncrement();
		after = kluster_local_object(stand_in->id);
		if (!OidIsValid(stand_in->object.id))
			change_all(stand_in->object.rights, after);
		else if (after != NULL && !has_same_description(&stand_in->object, after))
			kluster_describe_object(after);
		if (after != NULL)
			kluster_drop_local_object(stand_in->id);
	}
	foreach(cell, work->roles)
		kluster_follow_role_in_objects(lfirst(cell), work->new_name);
}
