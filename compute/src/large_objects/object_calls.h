/*
 * object_calls.h: the functions that replace lo_open() and its relatives (cluster/calls/replaced_calls.h).
 */
#ifndef KLUSTER_OBJECT_CALLS_H
#define KLUSTER_OBJECT_CALLS_H

#include "postgres.h"

#include "large_objects/object_store.h"

/* As the current user. `id`: InvalidOid for a new one. */
extern KlusterObject kluster_create_object(Oid id, const char *command);

#endif
