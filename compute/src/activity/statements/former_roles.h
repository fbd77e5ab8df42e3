/*
 * former_roles.h: roles that were dropped or renamed. The history knows roles by their names, so a later role with the same
 * name would see their values. The names wait in shared memory until the reporter deletes these values.
 */
#ifndef KLUSTER_FORMER_ROLES_H
#define KLUSTER_FORMER_ROLES_H

#include "postgres.h"

#include "nodes/pg_list.h"

extern void kluster_former_roles_init(void);

/* After any utility statement that has succeeded. */
extern void kluster_note_former_roles(const Node *statement);

/* At the end of each transaction. */
extern void kluster_end_former_roles(bool committed);

extern bool kluster_has_former_roles(void);

/* Removes the names that wait, and returns them. NIL: there were too many. */
extern List *kluster_take_former_roles(void);

#endif
