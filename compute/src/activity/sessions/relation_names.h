/*
 * relation_names.h: the names of tables that sessions of any database wait for.
 */
#ifndef KLUSTER_RELATION_NAMES_H
#define KLUSTER_RELATION_NAMES_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterWantedName
{
	Oid database; /* InvalidOid: a shared catalog */
	Oid relid;
	char **name; /* gets the quoted name, if it is found soon */
} KlusterWantedName;

/* Starts a background worker for each other database, because a process can read only the catalogs of its own. */
extern void kluster_find_relation_names(List *wanted);

/* The quoted name that PostgreSQL has for a table of a shard. `home`: the database of the session that uses it; may be NULL. */
extern char *kluster_name_of_shard_table(const char *home, const char *database, const char *table);

#endif
