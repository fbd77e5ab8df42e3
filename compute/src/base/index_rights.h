/*
 * index_rights.h: the privilege for the functions of an index. Those that are inlined (index_parts.h) are never called.
 */
#ifndef KLUSTER_INDEX_RIGHTS_H
#define KLUSTER_INDEX_RIGHTS_H

#include "postgres.h"

#include "executor/execdesc.h"

/* For a started INSERT: raises an error if the user may not execute a function that each new row needs. */
extern void kluster_check_index_functions(const QueryDesc *query);

#endif
