/*
 * part_triggers.h: constraint triggers, and row triggers with transition tables, on a distributed table.
 *
 * PostgreSQL refuses to copy them to the parts. So it does not get to see both at once, and the copies are made here.
 */
#ifndef KLUSTER_PART_TRIGGERS_H
#define KLUSTER_PART_TRIGGERS_H

#include "nodes/parsenodes.h"

extern bool kluster_needs_own_copies(const CreateTrigStmt *statement);

/*
 * Hides such triggers of a table that gets a partition, and returns their OIDs. `all`: also its other row triggers, for which
 * PostgreSQL would ask for the privilege to execute their functions.
 */
extern List *kluster_hide_triggers(Oid parent, bool all);

/* Shows them again, and copies them to the partition. */
extern void kluster_inherit_triggers(const List *hidden, Oid partition);

/* Copies a new trigger of a table to all its partitions. */
extern void kluster_copy_trigger(Oid relid, Oid trigger);

#endif
