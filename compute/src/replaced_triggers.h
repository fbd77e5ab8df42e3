/*
 * replaced_triggers.h: trigger functions of other extensions that would act on one compute node alone.
 */
#ifndef KLUSTER_REPLACED_TRIGGERS_H
#define KLUSTER_REPLACED_TRIGGERS_H

#include "fmgr.h"

/* What runs in place of the function; NULL: it runs itself. */
extern PGFunction kluster_replacement_of(Oid function);

#endif
