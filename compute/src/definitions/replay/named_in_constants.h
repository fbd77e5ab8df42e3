/*
 * named_in_constants.h: the objects that values of regclass and its relatives name in a definition.
 *
 * PostgreSQL records a dependency for a plain constant, but none for a value within an array, a row or a range.
 */
#ifndef KLUSTER_NAMED_IN_CONSTANTS_H
#define KLUSTER_NAMED_IN_CONSTANTS_H

#include "postgres.h"

#include "catalog/objectaddress.h"

/* A list of ObjectAddress, without roles. */
extern List *kluster_named_in_constants(const ObjectAddress *definition, bool is_new_aggregate);

#endif
