/*
 * role_rights.h: the meaning of CREATEROLE.
 *
 * Before PostgreSQL 16, a role with CREATEROLE could grant any role, including those that can start programs
 * as the server's user, and could change any password. Here the rules of version 16 apply everywhere. A role
 * with CREATEROLE can create roles. It can change, grant and drop only roles on which it has the ADMIN
 * option, which it gets for the roles that it creates.
 */
#ifndef KLUSTER_ROLE_RIGHTS_H
#define KLUSTER_ROLE_RIGHTS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Refuses statements about roles that the current user does not administer. */
extern void kluster_check_role_rights(Node *statement);

#endif
