/*
 * dump.h: sessions of pg_dump.
 */
#ifndef KLUSTER_DUMP_H
#define KLUSTER_DUMP_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Is this a session of pg_dump or pg_dumpall, according to its application_name? */
extern bool kluster_is_dump(void);

/* Has the session the settings with which the script of pg_dump begins? They may outlast the script, so they give no rights. */
extern bool kluster_restores_dump(void);

/* Follows the bounds of a part (part.h) in a dump. */
#define KLUSTER_DUMPED_PART "/* kluster: generated */"

/* In this database. */
extern bool kluster_has_sharded_tables(void);

/*
 * Does this dump write sharded tables as foreign tables, with their shards? Only a compute node can restore it. All other
 * dumps write ordinary tables.
 */
extern bool kluster_dumps_foreign_tables(void);

/* Do the catalogs show sharded tables as the foreign tables that they are to PostgreSQL? */
extern bool kluster_shows_foreign_tables(void);

/*
 * Before planning: hides the extension from a query of pg_dump, and lets it read a sharded table. Returns the nesting level
 * of the settings that it has changed for this; 0: none. Pass it to kluster_end_dump_plan() after planning.
 */
extern int kluster_begin_dump_plan(Query *query, const char *text);
extern void kluster_end_dump_plan(int level);

/* Forgets what the queries of this transaction have told about the options of pg_dump. */
extern void kluster_forget_dump_options(void);

/* Defines the parameter; called once when the module is loaded. */
extern void kluster_dump_init(void);

#endif
