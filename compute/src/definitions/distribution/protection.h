/*
 * protection.h: the owner, the privileges and the row level security of the parts of a distributed table.
 *
 * A role that may read the table may read its parts, as pg_dump does. The privileges to change rows must be granted on both, and
 * do not get around the rules and the statement triggers of the table (part_query.h). The parts have no policies, so they show no
 * rows to roles that the policies of the table concern.
 */
#ifndef KLUSTER_PROTECTION_H
#define KLUSTER_PROTECTION_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Makes a partition a part of its table. */
extern void kluster_adopt_partition(Oid parent, Oid partition);

/* Call it after these commands of ALTER TABLE. */
extern void kluster_pass_on_protection(Oid relid, const List *commands);

/* Call it after GRANT or REVOKE. */
extern void kluster_pass_on_privileges(const GrantStmt *statement);

#endif
