/*
 * dump_check.h: refuses dumps that would silently lack the rows of sharded tables.
 */
#ifndef KLUSTER_DUMP_CHECK_H
#define KLUSTER_DUMP_CHECK_H

/* Call it with the text of each query. Raises an error when pg_dump wants all data of a database, and would not get them. */
extern void kluster_check_dump(const char *query);

#endif
