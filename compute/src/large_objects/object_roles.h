/*
 * object_roles.h: roles that are dropped or renamed, and the large objects of all databases.
 */
#ifndef KLUSTER_OBJECT_ROLES_H
#define KLUSTER_OBJECT_ROLES_H

#include "postgres.h"

/* Gives the objects the new name, in this transaction. Without one, raises an error if an object needs the role. */
extern void kluster_follow_role_in_objects(const char *name, const char *new_name);

#endif
