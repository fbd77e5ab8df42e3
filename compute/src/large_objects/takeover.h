/*
 * takeover.h: moves the large objects that an earlier version has left on this compute node to the shards.
 *
 * A background worker does it after each start. Until then an object is read from the catalogs, and moved by whoever changes it.
 *
 * Two compute nodes may have given one OID to different objects. Nobody can tell which of them a row means. So each gets a new OID,
 * and the former one gives an error that names them.
 */
#ifndef KLUSTER_TAKEOVER_H
#define KLUSTER_TAKEOVER_H

#include "postgres.h"

/* Has no effect if the catalogs do not have the object. */
extern void kluster_take_object_over(Oid id);

/* Registers the worker; called once when the module is loaded. */
extern void kluster_takeover_init(void);

#endif
