/*
 * takeover.h: moves the large objects that an earlier version has left on this compute node to the shards.
 *
 * A background worker does it after each start. Until then an object is read from the catalogs, and moved by whoever changes it.
 *
 * Two compute nodes may have given one OID to different objects. Nobody can tell which of them a row means. So each gets a new OID,
 * and the former one gives an error that names them.
 *
 * The shards commit before PostgreSQL, so a crash can leave an object in the catalogs whose copy is changed or unlinked. A receipt,
 * which is committed with the copy, tells that it no longer counts.
 */
#ifndef KLUSTER_TAKEOVER_H
#define KLUSTER_TAKEOVER_H

#include "postgres.h"

/* Receipts are the pages of this OID, which no object has. The number of the page is the OID of the object. */
#define KLUSTER_RECEIPTS "'0'"

extern bool kluster_has_receipt(Oid id);

/* Has no effect if the catalogs do not have the object. */
extern void kluster_take_object_over(Oid id);

/* Registers the worker; called once when the module is loaded. */
extern void kluster_takeover_init(void);

#endif
