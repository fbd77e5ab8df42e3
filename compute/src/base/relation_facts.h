/*
 * relation_facts.h: what statements that the extension runs in PostgreSQL need to know about their table.
 */
#ifndef KLUSTER_RELATION_FACTS_H
#define KLUSTER_RELATION_FACTS_H

#include "postgres.h"

/* The table with its schema, in quotes if necessary. */
extern char *kluster_quoted_name(Oid relid);

/* The role that owns the table. Raises an error if there is no such table. */
extern Oid kluster_owner_of(Oid relid);

#endif
