/*
 * change_trigger.h: replaces the trigger of the extension tcn, which would notify only the listeners of its compute node.
 */
#ifndef KLUSTER_CHANGE_TRIGGER_H
#define KLUSTER_CHANGE_TRIGGER_H

#include "fmgr.h"

extern Datum kluster_change_trigger(PG_FUNCTION_ARGS);

#endif
