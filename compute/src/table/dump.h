/*
 * dump.h: sessions of pg_dump.
 */
#ifndef KLUSTER_DUMP_H
#define KLUSTER_DUMP_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Is this a session of pg_dump or pg_dumpall, according to its application_name? */
extern bool kluster_is_dump(void);

/*
 * Does this dump write sharded tables as foreign tables, with their shards? Only a compute node can restore it. All other
 * dumps write ordinary tables.
 */
extern bool kluster_dumps_foreign_tables(void);

/* Do the catalogs show sharded tables as the foreign tables that they are to PostgreSQL? */
extern bool kluster_shows_foreign_tables(void);

/* Defines the parameter and installs the hook of the planner; called once when the module is loaded. */
extern void kluster_dump_init(void);

#endif
