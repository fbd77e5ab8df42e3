/*
 * role_adoption.h: upgrades roles from earlier versions.
 *
 * Since version 1.1 the creator of a role administers it (role_rights.h). For older roles the definitions log
 * shows the creator. Every compute node reads it once after its upgrade, up to its position in the log; later
 * entries are applied with the new rule. So all compute nodes have the same permissions, regardless of when
 * each was upgraded.
 */
#ifndef KLUSTER_ROLE_ADOPTION_H
#define KLUSTER_ROLE_ADOPTION_H

#include "postgres.h"

/* Has an effect only once per compute node. Must not be called within a transaction. */
extern void kluster_adopt_roles(uint64 applied);

#endif
