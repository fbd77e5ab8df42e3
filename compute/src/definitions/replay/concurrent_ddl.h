/* concurrent_ddl.h: the error for a definition whose meaning another transaction has changed. */
#ifndef KLUSTER_CONCURRENT_DDL_H
#define KLUSTER_CONCURRENT_DDL_H

#include "postgres.h"

static inline void
kluster_fail_for_concurrent_ddl(const char *detail)
{
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("could not serialize access due to concurrent DDL"),
					errdetail_internal("%s", detail), errhint("Run the transaction again.")));
}

#endif
