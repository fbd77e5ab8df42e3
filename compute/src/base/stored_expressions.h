/*
 * stored_expressions.h: the expressions and queries that the catalogs have for an object.
 */
#ifndef KLUSTER_STORED_EXPRESSIONS_H
#define KLUSTER_STORED_EXPRESSIONS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Takes no lock on the object. Defaults, constraints and rules are objects of their own. NIL if it is gone. */
extern List *kluster_stored_expressions(Oid class, Oid object);

#endif
