/*
 * shown_kind.h: how sharded tables appear in the catalogs.
 */
#ifndef KLUSTER_SHOWN_KIND_H
#define KLUSTER_SHOWN_KIND_H

#include "postgres.h"

/* Installs the hook of the planner; called once when the module is loaded. */
extern void kluster_shown_kind_init(void);

#endif
