/*
 * level.h: the subtransaction to which changes belong.
 */
#ifndef KLUSTER_LEVEL_H
#define KLUSTER_LEVEL_H

#include "postgres.h"

/*
 * Lets the following changes belong to an outer subtransaction, which has made them earlier; 0: to the current one.
 * Returns the former value, which the caller must restore, also after an error.
 */
extern int kluster_write_at_level(int level);

/* The nesting level of the subtransaction to which changes belong. */
extern int kluster_writing_level(void);

#endif
