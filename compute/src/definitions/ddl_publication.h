/*
 * ddl_publication.h: publications cannot have the changes of sharded tables, which are not in PostgreSQL's log.
 */
#ifndef KLUSTER_DDL_PUBLICATION_H
#define KLUSTER_DDL_PUBLICATION_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Refuses a statement if subscribers would wait for such changes. Does nothing for other statements. */
extern void kluster_check_publication(Node *statement);

#endif
