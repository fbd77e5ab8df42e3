/*
 * execute_privilege.h: for code that acts in the place of a function, whose privileges the executor then does not check.
 */
#ifndef KLUSTER_EXECUTE_PRIVILEGE_H
#define KLUSTER_EXECUTE_PRIVILEGE_H

/* Raises PostgreSQL's error unless the current user may execute the function. */
extern void kluster_require_execute(Oid function);

#endif
