/*
 * read_ahead.h: lets a part of a plan read all its rows before changes are sent that it must not see.
 *
 * The rows are kept, on disk if necessary, and the node returns them one by one as before. It cannot start again or go back.
 */
#ifndef KLUSTER_READ_AHEAD_H
#define KLUSTER_READ_AHEAD_H

#include "postgres.h"

#include "nodes/execnodes.h"

/* Reads the remaining rows of a node that is not running. */
extern void kluster_read_ahead(PlanState *node);

/* The same when the node is asked for its first row. */
extern void kluster_read_ahead_at_start(PlanState *node);

extern bool kluster_is_read_ahead(const PlanState *node);

/* Was the node read ahead, and has it no row left? */
extern bool kluster_has_returned_all(const PlanState *node);

#endif
