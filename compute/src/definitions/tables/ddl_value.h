/*
 * ddl_value.h: default values as MySQL literals.
 */
#ifndef KLUSTER_DDL_VALUE_H
#define KLUSTER_DDL_VALUE_H

#include "postgres.h"

#include "nodes/nodes.h"
#include "utils/relcache.h"

/* The default of a column from the catalogs; NULL if there is none. */
extern Node *kluster_column_default(Relation relation, AttrNumber number);

/*
 * The value of an expression as a MySQL literal, if it is the same for every row of one statement (like
 * now()). Returns NULL if it is NULL or differs between rows.
 */
extern char *kluster_constant_literal(Node *expression, Oid relid, AttrNumber number);

/*
 * Does a new column get a different value in each row? True for identity columns, for defaults like random(), and for
 * generated columns that depend on others.
 */
extern bool kluster_differs_by_row(Relation relation, AttrNumber number);

#endif
