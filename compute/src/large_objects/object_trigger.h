/*
 * object_trigger.h: replaces lo_manage() of the extension lo, which would look for the objects in the catalogs.
 */
#ifndef KLUSTER_OBJECT_TRIGGER_H
#define KLUSTER_OBJECT_TRIGGER_H

#include "postgres.h"

#include "fmgr.h"

extern Datum kluster_object_trigger(PG_FUNCTION_ARGS);

#endif
