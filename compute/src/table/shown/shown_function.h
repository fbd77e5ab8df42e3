/*
 * shown_function.h: functions in SQL that read catalogs, also through views and other functions. The planner would inline them after
 * the steps that change such queries, so they must stay calls.
 */
#ifndef KLUSTER_SHOWN_FUNCTION_H
#define KLUSTER_SHOWN_FUNCTION_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Call it before the planner, for each function in FROM. `is_changed` gets the tables and the expressions of its body. */
extern void kluster_examine_body(RangeTblEntry *entry, bool (*is_changed)(Node *node));

/* Has this found something in the function? */
extern bool kluster_has_changed_body(Oid function);

#endif
