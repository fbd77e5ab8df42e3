/*
 * ddl_grantor.h: lets all compute nodes choose the same grantor.
 *
 * If several roles of the user can grant a privilege, PostgreSQL takes the first that it finds, for each object and column. It follows
 * memberships in the order of the roles' OIDs, which differs between compute nodes. So the entry has the OIDs of the first node as
 * ranks. PostgreSQL has no way to name a grantor, so the applier sorts the memberships in its own cache. No right changes by this.
 */
#ifndef KLUSTER_DDL_GRANTOR_H
#define KLUSTER_DDL_GRANTOR_H

#include "postgres.h"

#include "definitions/statements/ddl_call.h"

/* In place of kluster_pass_on(), for GRANT and REVOKE on objects, and for DROP OWNED. */
extern void kluster_pass_on_with_grantors(const KlusterCall *call);

#endif
