/*
 * stored_option.h: one option of a foreign table or of a column.
 *
 * The planner asks for dozens for each partition. PostgreSQL's functions would make a list of all options each time.
 */
#ifndef KLUSTER_STORED_OPTION_H
#define KLUSTER_STORED_OPTION_H

#include "postgres.h"

#include "access/attnum.h"

/* NULL if it is not set. They raise an error if there is no such foreign table or column. */
extern char *kluster_stored_table_option(Oid relid, const char *name);
extern char *kluster_stored_column_option(Oid relid, AttrNumber number, const char *name);

/* Also NULL if the table has just been dropped, so it needs no lock. */
extern char *kluster_peek_at_table_option(Oid relid, const char *name);

#endif
