/*
 * role_adoption.c: makes creators the administrators of roles from earlier versions.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "tcop/tcopprot.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/resowner.h"

#include "base/caught.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/role_adoption.h"
#include "definitions/roles/role_statement.h"

/* The names of both roles after the entries read so far. */
typedef struct Creation
{
	const char *role;
	const char *creator;
} Creation;

static const char *
name_of(const RoleSpec *role, const KlusterLoggedEntry *entry)
{
	return role->roletype == ROLESPEC_CSTRING ? role->rolename : entry->role;
}

static List *
without_role(List *creations, const char *name)
{
	ListCell *cell;

	foreach(cell, creations)
	{
		const Creation *creation = lfirst(cell);

		if (strcmp(creation->role, name) == 0 || strcmp(creation->creator, name) == 0)
			creations = foreach_delete_current(creations, cell);
	}
	return creations;
}

static void
rename_role(List *creations, const RenameStmt *statement)
{
	ListCell *cell;

	foreach(cell, creations)
	{
		Creation *creation = lfirst(cell);

		if (strcmp(creation->role, statement->subname) == 0)
			creation->role = statement->newname;
		if (strcmp(creation->creator, statement->subname) == 0)
			creation->creator = statement->newname;
	}
}

static bool
names_privilege(List *privileges, const char *name)
{
	ListCell *cell;

	foreach(cell, privileges)
		if (strcmp(lfirst_node(AccessPriv, cell)->priv_name, name) == 0)
			return true;
	return false;
}

static bool
names_role(List *roles, const char *name, const KlusterLoggedEntry *entry)
{
	ListCell *cell;

	foreach(cell, roles)
		if (strcmp(name_of(lfirst_node(RoleSpec, cell), entry), name) == 0)
			return true;
	return false;
}

static List *
without_revoked(List *creations, const GrantRoleStmt *statement, const KlusterLoggedEntry *entry)
{
	ListCell *cell;

	foreach(cell, creations)
	{
		const Creation *creation = lfirst(cell);

		if (names_privilege(statement->granted_roles, creation->role) &&
			names_role(statement->grantee_roles, creation->creator, entry))
			creations = foreach_delete_current(creations, cell);
	}
	return creations;
}

/*
 * NULL if the statement cannot be parsed. An older PostgreSQL has skipped it too, so it has changed nothing
 * here.
 */
static Node *
read_statement(const KlusterLoggedEntry *entry)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext context = CurrentMemoryContext;
	Node *volatile statement = NULL;

	PG_TRY();
	{
		statement = linitial_node(RawStmt, pg_parse_query(entry->source))->stmt;
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	return statement;
}

static List *
after_entry(List *creations, const KlusterLoggedEntry *entry)
{
	Node *statement = read_statement(entry);
	ListCell *cell;

	if (statement == NULL)
		return creations;
	if (IsA(statement, CreateRoleStmt))
	{
		Creation *creation = palloc(sizeof(Creation));

		creation->role = castNode(CreateRoleStmt, statement)->role;
		creation->creator = entry->role;
		return lappend(without_role(creations, creation->role), creation);
	}
	if (IsA(statement, DropRoleStmt))
		foreach(cell, castNode(DropRoleStmt, statement)->roles)
			creations = without_role(creations, name_of(lfirst_node(RoleSpec, cell), entry));
	else if (IsA(statement, RenameStmt))
		rename_role(creations, castNode(RenameStmt, statement));
	else if (IsA(statement, GrantRoleStmt) && !castNode(GrantRoleStmt, statement)->is_grant)
		creations = without_revoked(creations, castNode(GrantRoleStmt, statement), entry);
	return creations;
}

static void
adopt(const Creation *creation)
{
	Oid role = get_role_oid(creation->role, true);
	Oid creator = get_role_oid(creation->creator, true);

	if (!OidIsValid(role) || !OidIsValid(creator) || superuser_arg(role) || superuser_arg(creator))
		return;
	/* PostgreSQL refuses circular memberships. */
	if (is_member_of_role_nosuper(role, creator))
		ereport(ERROR,
				(errmsg("role \"%s\" has been granted to role \"%s\"", creation->creator, creation->role)));
	if (!is_admin_of_role(creator, role))
		kluster_give_admin(creation->role, creation->creator);
}

/* Reports and skips failures; otherwise this compute node could never apply the log. */
static void
try_to_adopt(const Creation *creation)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;

	BeginInternalSubTransaction(NULL);
	PG_TRY();
	{
		adopt(creation);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		ErrorData *failure;

		MemoryContextSwitchTo(context);
		failure = CopyErrorData();
		kluster_dismiss_error(held);
		RollbackAndReleaseCurrentSubTransaction();
		ereport(LOG, (errmsg("role \"%s\" has no ADMIN option for role \"%s\", which it has created: %s",
							 creation->creator, creation->role, failure->message),
					  errhint("To change this, execute GRANT %s TO %s WITH ADMIN OPTION as a superuser.",
							  quote_identifier(creation->role), quote_identifier(creation->creator))));
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
}

void
kluster_adopt_roles(uint64 applied)
{
	StartTransactionCommand();
	if (!kluster_has_adopted_roles())
	{
		List *creations = NIL;
		ListCell *cell;

		foreach(cell, kluster_store_role_entries(applied))
			creations = after_entry(creations, lfirst(cell));
		foreach(cell, creations)
			try_to_adopt(lfirst(cell));
		kluster_store_adopted_roles();
	}
	CommitTransactionCommand();
}
