/*
 * reference_action.h: what a foreign key does when a referenced row is deleted or gets another key.
 */
#ifndef KLUSTER_REFERENCE_ACTION_H
#define KLUSTER_REFERENCE_ACTION_H

#include "postgres.h"

#include "constraints/reference.h"

/* Executes CASCADE, SET NULL or SET DEFAULT, or raises the error of RESTRICT. */
extern void kluster_act(KlusterReference *reference, const KlusterKeyChange *change);

/* Can rows still refer to the former values after the action? A default can be the same value again. */
extern bool kluster_leaves_rows(const KlusterReference *reference, const KlusterKeyChange *change);

/* Is this the text of one of its actions? `text` may be NULL. */
extern bool kluster_is_action(const KlusterReference *reference, const char *text);

#endif
