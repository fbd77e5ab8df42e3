/*
 * object_rights.h: the owner and the privileges of a large object, as a text that all compute nodes understand.
 *
 * Roles have other OIDs on each node, so the text has their names. Each is written in hexadecimal between angle brackets, so that a
 * shard can search and replace it. The owner is first. If privileges were set, "=" follows, and for each entry the grantee, the
 * grantor and a letter for the privileges.
 */
#ifndef KLUSTER_OBJECT_RIGHTS_H
#define KLUSTER_OBJECT_RIGHTS_H

#include "postgres.h"

#include "utils/acl.h"

#include "cluster/locks/lock.h"

extern char *kluster_role_token(const char *name);

/* Whoever stores a name shares this lock on its compute node. A rename or a drop of the role takes it on all nodes. */
extern KlusterLock *kluster_role_name_lock(const char *name, LOCKMODE mode);

/* `acl`: NULL for the default privileges. */
extern char *kluster_rights_text(Oid owner, const Acl *acl);

/* The first superuser owns the objects of a role that does not exist. Its privileges are left out. */
extern Oid kluster_rights_owner(const char *rights);
extern Acl *kluster_rights_acl(const char *rights);

/* Has the role one of these privileges? */
extern bool kluster_rights_allow(const char *rights, Oid role, AclMode privileges);

#endif
