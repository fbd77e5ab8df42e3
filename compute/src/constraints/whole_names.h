/*
 * whole_names.h: errors and row triggers name a distributed table, and not the part that has the row. Applications match these names.
 */
#ifndef KLUSTER_WHOLE_NAMES_H
#define KLUSTER_WHOLE_NAMES_H

#include "postgres.h"

#include "fmgr.h"

#include "base/compat.h"

/* In PG_CATCH(): raises the error again, and gives a violated constraint of a part the names of its table. */
pg_noreturn extern void kluster_raise_for_table(void);

/* Calls a row trigger of a part, as if `table` had the row. */
extern Datum kluster_call_for_table(FunctionCallInfo call, Oid table);

#endif
