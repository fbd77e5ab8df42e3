/*
 * shown_object.h: pg_describe_object() and its siblings call a sharded table a table.
 */
#ifndef KLUSTER_SHOWN_OBJECT_H
#define KLUSTER_SHOWN_OBJECT_H

#include "postgres.h"

#include "fmgr.h"
#include "nodes/primnodes.h"

extern bool kluster_is_object_call(const Node *node);

/* Lets such a call use our function, which has the same arguments and result. */
extern Node *kluster_replace_object_call(FuncExpr *call);

/* pg_get_object_address(), for which a sharded table is a table. */
extern PGDLLEXPORT Datum kluster_shown_object(PG_FUNCTION_ARGS);

/* The same for pg_describe_object(), pg_identify_object() and pg_identify_object_as_address(). */
extern PGDLLEXPORT Datum kluster_shown_description(PG_FUNCTION_ARGS);
extern PGDLLEXPORT Datum kluster_shown_identity(PG_FUNCTION_ARGS);
extern PGDLLEXPORT Datum kluster_shown_address(PG_FUNCTION_ARGS);

#endif
