/*
 * role_statement.h: gives statements about roles the same meaning on all compute nodes, regardless of their
 * PostgreSQL version.
 *
 * Since version 16, only the role that has granted a membership can revoke it, and this role cannot be
 * dropped. The creator of a role administers it, but cannot act as this role or use its objects. Earlier
 * versions do not have these rules, but all compute nodes apply the same log. So the server's first superuser
 * grants all memberships, after kluster_check_role_rights(), and creators get the same memberships as in
 * version 15.
 */
#ifndef KLUSTER_ROLE_STATEMENT_H
#define KLUSTER_ROLE_STATEMENT_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/plannodes.h"

#include "base/elevation.h"

/* Remaining work after a statement; all zero if the statement is not about roles. */
typedef struct KlusterRoleStatement
{
	const char *created;
	List *memberships;
	int settings; /* the nesting level of changed settings; 0: none */
	bool elevated;
	KlusterElevation elevation;
} KlusterRoleStatement;

/*
 * Call it before PostgreSQL executes a statement. Returns the statement to execute instead. `permitted`: the
 * statement comes from the log, so it was allowed on another compute node, possibly by the rules of an
 * earlier version.
 */
extern PlannedStmt *
kluster_begin_role_statement(KlusterRoleStatement *work, PlannedStmt *planned, bool permitted);
extern void kluster_end_role_statement(const KlusterRoleStatement *work);

/* Makes the creator, who is no superuser, an administrator and a member of the role. */
extern void kluster_give_admin(const char *role, const char *creator);

#endif
