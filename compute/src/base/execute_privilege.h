/*
 * execute_privilege.h: for code that acts in the place of a function, whose privileges the executor then does not check.
 */
#ifndef KLUSTER_EXECUTE_PRIVILEGE_H
#define KLUSTER_EXECUTE_PRIVILEGE_H

#include "postgres.h"

#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

/* Raises PostgreSQL's error unless the current user may execute the function. */
static inline void
kluster_require_execute(Oid function)
{
	if (!DatumGetBool(DirectFunctionCall2(has_function_privilege_id, ObjectIdGetDatum(function),
										  CStringGetTextDatum("execute"))))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_FUNCTION, get_func_name(function));
}

#endif
