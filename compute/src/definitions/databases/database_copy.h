/*
 * database_copy.h: CREATE DATABASE with a template that has tables or sequences (docs/internals/definitions.md).
 *
 * The client's compute node copies what is outside of PostgreSQL. Each node then copies its own template, at the same place in the log.
 */
#ifndef KLUSTER_DATABASE_COPY_H
#define KLUSTER_DATABASE_COPY_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "definitions/databases/survey.h"

/* Makes PostgreSQL's checks that must come before the template is touched, and reads its catalogs. `seen`: gets the end of the log before that. */
extern KlusterSurvey kluster_read_template(const char *template, const char *database, uint64 *seen);

/* Keeps sessions out of the template on all compute nodes, and copies its tables and the positions of its sequences. */
extern void
kluster_copy_template(const KlusterSurvey *survey, uint64 seen, const char *template, const char *database);

/* For the applier in the new database: separates it from its template. Returns the materialized views that have a content. */
extern List *kluster_adopt_copy(void);

#endif
