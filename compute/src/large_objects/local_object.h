/*
 * local_object.h: large objects in the catalogs of this compute node: those of earlier versions, and stand-ins.
 */
#ifndef KLUSTER_LOCAL_OBJECT_H
#define KLUSTER_LOCAL_OBJECT_H

#include "postgres.h"

#include "large_objects/object_store.h"

/* NULL: none. */
extern KlusterObject *kluster_local_object(Oid id);

/* Gives PostgreSQL an empty object with the same rights and comment, for one statement. Without an OID it gets a new one. */
extern Oid kluster_make_stand_in(const KlusterObject *object);

/* Event triggers run while it exists, and must not take it for the object. */
extern bool kluster_is_stand_in(Oid id);

extern void kluster_drop_local_object(Oid id);

#endif
