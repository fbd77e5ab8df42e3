/*
 * databases.h: the names and OIDs of the databases, for a process that is connected to none. Only the names are the same on
 * all compute nodes.
 */
#ifndef KLUSTER_DATABASES_H
#define KLUSTER_DATABASES_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Reads the catalog, in a transaction of its own. */
extern List *kluster_list_databases(void);

/* NULL if the list has no such database. */
extern const char *kluster_database_name_in(List *databases, Oid database);

/* InvalidOid if the list has no such database. */
extern Oid kluster_database_oid_in(List *databases, const char *name);

#endif
