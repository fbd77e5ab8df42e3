/*
 * ddl_publication.h: publications cannot have the changes of sharded tables, which are not in PostgreSQL's log.
 */
#ifndef KLUSTER_DDL_PUBLICATION_H
#define KLUSTER_DDL_PUBLICATION_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Is it CREATE or ALTER PUBLICATION? */
extern bool kluster_is_publication(Node *statement);

/* Lets PostgreSQL execute such a statement, and refuses it if subscribers would wait for changes of sharded tables. */
extern void
kluster_define_publication(Node *statement, void (*execute)(const void *argument), const void *argument);

#endif
