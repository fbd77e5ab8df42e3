/*
 * row_version.c: refuses currtid2().
 */
#include "postgres.h"

#include "catalog/objectaccess.h"
#include "utils/fmgroids.h"

#include "read/row_version.h"

static object_access_hook_type previous_hook = NULL;

static void
see_access(ObjectAccessType access, Oid class, Oid object, int column, void *argument)
{
	if (previous_hook)
		previous_hook(access, class, object, column, argument);
	if (access == OAT_FUNCTION_EXECUTE && object == F_CURRTID2)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("currtid2() is not supported on a compute node"),
						errhint("Find the row by its primary key.")));
}

void
kluster_row_version_init(void)
{
	previous_hook = object_access_hook;
	object_access_hook = see_access;
}
