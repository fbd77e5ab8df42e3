/*
 * extended.h: the data of CREATE STATISTICS in a form that other compute nodes can read.
 *
 * PostgreSQL can read them only in its binary format. So a node takes them only from one with the same major version, and the
 * most common values only if all their types are built in.
 */
#ifndef KLUSTER_EXTENDED_H
#define KLUSTER_EXTENDED_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/relcache.h"

/* The name and the definition of a statistics object. Its data fit another object with the same text. */
extern char *kluster_extended_subject(Relation table, Oid object);

/* Returns false if the object has no data. */
extern bool kluster_put_extended(StringInfo out, Relation table, Oid object, bool is_inherited);

extern void kluster_get_extended(StringInfo in, Relation table, Oid object);

#endif
