/* recheck.h: locks the rows of an UPDATE or DELETE after all its joins and conditions, and checks those again that others have changed meanwhile. */
#ifndef KLUSTER_RECHECK_H
#define KLUSTER_RECHECK_H

#include "postgres.h"

#include "nodes/execnodes.h"

#include "read/calls.h"

/* Puts this step between the node and the plan that delivers its rows. */
extern void kluster_lock_before_change(ModifyTableState *state, KlusterCalls calls);

#endif
